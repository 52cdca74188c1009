// lists ADDRESS fill: stores 100 MB.
// lists ADDRESS list: eight clients list them three times, beside small calls. Prints JSON.
// It uses plain gRPC, because etcd's client would hide a refusal by trying again.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
)

const keys, valueBytes, clients, rounds = 100_000, 1000, 8, 3

var ctx = context.Background()

func main() {
	kv := connect()
	if os.Args[2] == "fill" {
		fill(kv)
		return
	}
	began := time.Now()
	outcomes := make(chan string, clients*rounds)
	for i := 0; i < clients; i++ {
		go func(kv pb.KVClient) {
			for round := 0; round < rounds; round++ {
				outcomes <- list(kv)
			}
		}(connect())
	}
	lists, small, slowest := map[string]int{}, map[string]int{}, 0.0
	for i := 0; len(outcomes) < cap(outcomes); i++ {
		sent := time.Now()
		small[status.Code(smallCall(kv, i%2 == 0)).String()]++
		slowest = math.Max(slowest, time.Since(sent).Seconds())
		time.Sleep(10 * time.Millisecond)
	}
	for len(outcomes) > 0 {
		lists[<-outcomes]++
	}
	json.NewEncoder(os.Stdout).Encode(map[string]any{
		"lists": lists, "small": small, "slowest": slowest, "seconds": time.Since(began).Seconds()})
}

func fill(kv pb.KVClient) {
	value := make([]byte, valueBytes)
	for i := 0; i < keys; {
		var puts []*pb.RequestOp
		for ; len(puts) < 100; i++ {
			put := &pb.PutRequest{Key: fmt.Appendf(nil, "large/%06d", i), Value: value}
			puts = append(puts, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		}
		if _, err := kv.Txn(ctx, &pb.TxnRequest{Success: puts}); err != nil {
			log.Fatal(err)
		}
	}
}

func list(kv pb.KVClient) string {
	request := &pb.RangeRequest{Key: []byte("large/"), RangeEnd: []byte("large0")}
	reply, err := kv.Range(ctx, request, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		log.Print(err)
	} else if len(reply.Kvs) != keys || reply.Size() < keys*valueBytes {
		return "Incomplete"
	}
	return status.Code(err).String()
}

func smallCall(kv pb.KVClient, write bool) (err error) {
	if write {
		_, err = kv.Put(ctx, &pb.PutRequest{Key: []byte("small")})
	} else {
		_, err = kv.Range(ctx, &pb.RangeRequest{Key: []byte("small")})
	}
	return err
}

func connect() pb.KVClient {
	connection, err := grpc.Dial(os.Args[1], grpc.WithInsecure(), grpc.WithBlock())
	if err != nil {
		log.Fatal(err)
	}
	return pb.NewKVClient(connection)
}
