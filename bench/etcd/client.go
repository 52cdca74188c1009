// The load for `bench/run etcd`, on etcd's own client library. Prints its figures as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	etcd "go.etcd.io/etcd/clientv3"
)

const (
	clients     = 256
	connections = 12 // a multiple of three, so that all servers get the same load
	watchers    = 10_000
	keys        = 100_000
	leases      = 10_240 // a multiple of the clients

	pauseInterval = 2 * time.Millisecond   // between the starts of two puts
	pauseTimeout  = 500 * time.Millisecond // of each put
	pauseMargin   = 300 * time.Millisecond // of puts before the fault, and after the recovery
)

var (
	load     = flag.String("load", "put", "put, read, watch, keep-alive, leases or pause")
	duration = flag.Duration("duration", 2*time.Second, "to measure, after a warm-up")
	pids     = flag.String("pids", "", "the servers whose CPU time is measured, with commas")

	ctx   = context.Background()
	value = strings.Repeat("x", 256)
)

type figures map[string]float64

func main() {
	flag.Parse()
	run := map[string]func() figures{
		"put": put, "read": read, "watch": watch, "keep-alive": keepAlive, "leases": manyLeases,
		"pause": pause}[*load]
	require(run != nil && flag.NArg() > 0, "usage: etcd_client [OPTION...] HOST:PORT...; see -help")
	time.AfterFunc(2**duration+time.Minute, func() { log.Fatal("answers or events are missing") })
	fmt.Println(string(must(json.Marshal(run()))))
}

func put() figures {
	pool := connectToEach()
	revision := func() int64 { return must(pool[0].Get(ctx, "key")).Header.Revision }
	expected := revision()
	result := measure(clients, 1, func(i int) {
		must(pool[i%connections].Put(ctx, key(rand.Intn(keys)), value))
		atomic.AddInt64(&expected, 1)
	})
	require(revision() == expected, "each put must take exactly one revision")
	return result
}

func read() figures {
	pool := connectToEach()
	inParallel(clients, func(i int) { must(pool[i%connections].Put(ctx, key(i), value)) })
	return measure(clients, 1, func(i int) {
		found := must(pool[i%connections].Get(ctx, key(i))).Kvs
		require(len(found) == 1 && string(found[0].Value) == value, "a read must return the value")
	})
}

// Each put waits for all of its events: with a backlog, a server would send them in batches.
func watch() figures {
	pool := connectToEach()
	channels := make([]etcd.WatchChan, watchers)
	inParallel(connections, func(first int) {
		for i := first; i < watchers; i += connections {
			channels[i] = pool[first].Watch(ctx, "watched", etcd.WithCreatedNotify())
			require((<-channels[i]).Created, "each watcher must be created")
		}
	})
	return measure(1, watchers, func(int) {
		revision := must(pool[0].Put(ctx, "watched", value)).Header.Revision
		for _, channel := range channels {
			events := (<-channel).Events
			require(len(events) == 1 && events[0].Kv.ModRevision == revision &&
				string(events[0].Kv.Value) == value, "each watcher must get each event once")
		}
	})
}

func keepAlive() figures {
	client := connect(flag.Arg(0))
	lease := must(client.Grant(ctx, 60)).ID
	return measure(1, 1, func(int) {
		require(must(client.KeepAliveOnce(ctx, lease)).TTL > 0, "the lease must be renewed")
	})
}

// Each client renews its share of the leases, one after the other.
func manyLeases() figures {
	pool := connectToEach()
	own := make([][]etcd.LeaseID, clients)
	inParallel(clients, func(i int) {
		for len(own[i]) < leases/clients {
			own[i] = append(own[i], must(pool[i%connections].Grant(ctx, 600)).ID)
		}
	})
	turns := make([]int, clients)
	return measure(clients, 1, func(i int) {
		turns[i]++
		renewed := must(pool[i%connections].KeepAliveOnce(ctx, own[i][turns[i]%len(own[i])]))
		require(renewed.TTL > 0, "each lease must be renewed")
	})
}

// Prints "ready". The caller then makes the leader fail, and closes the standard input.
func pause() figures {
	client := connect(flag.Args()...)
	for began := time.Now(); time.Since(began) < pauseMargin; {
		must(client.Put(ctx, "key", value))
	}
	var struck, recovered atomic.Bool
	go func() {
		fmt.Println("ready")
		fmt.Scanln()
		struck.Store(true)
	}()

	var running sync.WaitGroup
	var mutex sync.Mutex
	var longest time.Duration
	var sentLater, failedLater float64
	acknowledged := time.Now()
	write := func(afterFault, afterRecovery bool) {
		defer running.Done()
		limited, cancel := context.WithTimeout(ctx, pauseTimeout)
		defer cancel()
		_, err := client.Put(limited, "key", value)
		mutex.Lock()
		defer mutex.Unlock()
		if err == nil {
			if gap := time.Since(acknowledged); gap > longest && !recovered.Load() {
				longest = gap
			}
			acknowledged = time.Now()
			recovered.CompareAndSwap(false, afterFault)
		} else if afterRecovery {
			failedLater++
		}
	}
	for ticks := time.Tick(pauseInterval); sentLater < float64(pauseMargin/pauseInterval); <-ticks {
		afterRecovery := recovered.Load()
		if afterRecovery {
			sentLater++
		}
		running.Add(1)
		go write(struck.Load(), afterRecovery)
	}
	running.Wait()
	return figures{"pause_ms": 1000 * longest.Seconds(), "failed": 100 * failedLater / sentLater}
}

// Each worker repeats `step`, which counts as that many operations.
func measure(workers int, operations int64, step func(worker int)) figures {
	repeat := func(span time.Duration) float64 {
		var done atomic.Int64
		end := time.Now().Add(span)
		inParallel(workers, func(i int) {
			for more := true; more; more = time.Now().Before(end) {
				step(i)
				done.Add(operations)
			}
		})
		return float64(done.Load())
	}
	repeat(*duration / 4)
	began, cpu := time.Now(), cpuMicroseconds()
	done := repeat(*duration)
	return figures{
		"per_second": done / time.Since(began).Seconds(),
		"cpu_us":     (cpuMicroseconds() - cpu) / done,
	}
}

func cpuMicroseconds() (sum float64) {
	for _, pid := range strings.Fields(strings.ReplaceAll(*pids, ",", " ")) {
		clock := ^must(strconv.Atoi(pid))<<3 | 2 // as clock_getcpuclockid() returns it
		var used syscall.Timespec
		_, _, errno := syscall.Syscall(
			syscall.SYS_CLOCK_GETTIME, uintptr(clock), uintptr(unsafe.Pointer(&used)), 0)
		require(errno == 0, "each process of -pids must be running")
		sum += float64(used.Nano()) / 1000
	}
	return sum
}

func connectToEach() (pool []*etcd.Client) {
	for i := 0; i < connections; i++ {
		pool = append(pool, connect(flag.Arg(i%flag.NArg())))
	}
	return pool
}

func connect(endpoints ...string) *etcd.Client {
	return must(etcd.New(etcd.Config{Endpoints: endpoints}))
}

func inParallel(count int, work func(i int)) {
	var running sync.WaitGroup
	running.Add(count)
	for i := 0; i < count; i++ {
		go func(i int) { work(i); running.Done() }(i)
	}
	running.Wait()
}

func key(number int) string { return "key" + strconv.Itoa(number) }

func must[T any](result T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return result
}

func require(holds bool, rule string) {
	if !holds {
		log.Fatal(rule)
	}
}
