// leases PID LEADER FOLLOWER...: takes 10,000 leases with a key each, lets etcd's client renew half
// of them, kills the leader's process, and watches which keys vanish. Prints JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const half, workers, ttl = 5000, 50, 15 * time.Second

var ctx = context.Background()

func main() {
	pid := must(strconv.Atoi(os.Args[1]))
	all, followers := connect(os.Args[2:]), connect(os.Args[3:])

	// The renewals begin at the leader, so that they must move to another server.
	renewer := connect(os.Args[2:3])
	grant(all, "renewed/", func(id clientv3.LeaseID) { must(renewer.KeepAlive(ctx, id)) })
	renewer.SetEndpoints(os.Args[2:]...)
	asked := grant(all, "abandoned/", func(clientv3.LeaseID) {})
	time.Sleep(ttl / 5)
	before := count(followers, "abandoned/")

	killed := time.Now()
	must(0, syscall.Kill(pid, syscall.SIGKILL))
	for !writes(followers) {
		time.Sleep(10 * time.Millisecond)
	}
	recovered := time.Now()

	watching, cancel := context.WithTimeout(ctx, 2*ttl)
	defer cancel()
	expired, early, last := 0, 0, 0.0
	for reply := range followers.Watch(watching, "abandoned/", clientv3.WithPrefix(),
		clientv3.WithRev(before.Header.Revision+1)) {
		for _, event := range reply.Events {
			expired++
			last = time.Since(recovered).Seconds()
			if at, _ := asked.Load(string(event.Kv.Key)); time.Since(at.(time.Time)) < ttl {
				early++
			}
		}
	}
	json.NewEncoder(os.Stdout).Encode(map[string]any{
		"half": half, "ttl": ttl.Seconds(), "failover": recovered.Sub(killed).Seconds(),
		"kept": count(followers, "renewed/").Count, "expired": expired, "early": early, "last": last})
}

// grant returns when it asked for the lease of each key.
func grant(client *clientv3.Client, prefix string, then func(clientv3.LeaseID)) *sync.Map {
	var asked sync.Map
	var group sync.WaitGroup
	group.Add(workers)
	for worker := 0; worker < workers; worker++ {
		go func(first int) {
			defer group.Done()
			for i := first; i < half; i += workers {
				key := fmt.Sprint(prefix, i)
				asked.Store(key, time.Now())
				id := must(client.Grant(ctx, int64(ttl.Seconds()))).ID
				must(client.Put(ctx, key, "", clientv3.WithLease(id)))
				then(id)
			}
		}(worker)
	}
	group.Wait()
	return &asked
}

func writes(client *clientv3.Client) bool {
	limited, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	_, err := client.Put(limited, "probe", "")
	return err == nil
}

func count(client *clientv3.Client, prefix string) *clientv3.GetResponse {
	return must(client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()))
}

func connect(endpoints []string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: ttl}))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return value
}
