// Package integration takes the place of etcd's own launcher, which runs its servers inside the
// test. This one starts processes. etcd's tests dictate most names.
package integration

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/etcdserver/api/v3rpc"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/pkg/transport"
)

const (
	RequestWaitTimeout = 4 * time.Second
	tickDuration       = 10 * time.Millisecond
	electionTicks      = 15
)

type ClusterConfig struct {
	Size, ClientMaxCallSendMsgSize, ClientMaxCallRecvMsgSize int
	MaxTxnOps, MaxRequestBytes                               uint
	QuotaBackendBytes                                        int64
	WatchProgressNotifyInterval                              time.Duration

	// Unsupported:
	ClientTLS, PeerTLS    *transport.TLSInfo
	EnableLeaseCheckpoint bool

	// Without effect:
	UseGRPC, UseIP, SkipCreatingClient, LeaseCheckpointPersist bool
	LeaseCheckpointInterval                                    time.Duration
	SnapshotCount                                              uint
}

type cluster struct {
	Members []*member
	config  ClusterConfig
}

type ClusterV3 struct {
	*cluster
	clients []*clientv3.Client
}

type grpcAPI struct {
	Cluster     pb.ClusterClient
	KV          pb.KVClient
	Lease       pb.LeaseClient
	Watch       pb.WatchClient
	Maintenance pb.MaintenanceClient
	Auth        pb.AuthClient
	Lock        v3lockpb.LockClient
	Election    v3electionpb.ElectionClient
}

func NewClusterV3(t testing.TB, config *ClusterConfig) *ClusterV3 {
	c := &ClusterV3{cluster: NewClusterByConfig(t, config)}
	c.Launch(t)
	for _, m := range c.Members {
		client, err := NewClientV3(m)
		must(err)
		c.clients = append(c.clients, client)
	}
	return c
}

func (c *ClusterV3) Client(i int) *clientv3.Client { return c.clients[i] }
func (c *ClusterV3) RandClient() *clientv3.Client  { return c.Client(rand.Intn(len(c.clients))) }
func (c *ClusterV3) TakeClient(i int)              { c.clients[i] = nil }

func (c *ClusterV3) Terminate(t testing.TB) {
	for _, client := range c.clients {
		if client != nil {
			client.Close()
		}
	}
	for _, m := range c.Members {
		m.Stop(t)
	}
}

func NewClusterByConfig(t testing.TB, config *ClusterConfig) *cluster {
	if config.ClientTLS != nil || config.PeerTLS != nil {
		unsupported("TLS")
	}
	if config.EnableLeaseCheckpoint {
		unsupported("lease checkpoints")
	}
	c := &cluster{config: *config}
	for id := 1; id <= config.Size; id++ {
		data, err := os.MkdirTemp("", "member") // not t.TempDir(): one test passes nil for t
		must(err)
		m := &member{cluster: c, id: id, data: data + "/data",
			peer: reserveAddress(), api: reserveAddress(), relayed: reserveAddress()}
		m.ElectionTicks, m.TickMs = electionTicks, uint(tickDuration.Milliseconds())
		m.QuotaBackendBytes = config.QuotaBackendBytes
		c.Members = append(c.Members, m)
	}
	return c
}

func (c *cluster) Launch(t testing.TB) {
	for _, m := range c.Members {
		m.Restart(t)
	}
	c.WaitLeader(t)
}

func (c *cluster) WaitLeader(t testing.TB) int { return c.waitLeader(t, c.Members) }

// waitLeader returns the index of the leader, once all running members follow it.
func (c *cluster) waitLeader(t testing.TB, members []*member) (leader int) {
	retry(t, "a leader", func(ctx context.Context) error {
		leader = -1
		named := map[uint64]bool{}
		for i, m := range members {
			if m.process == nil {
				continue
			}
			status, err := m.status(ctx)
			if err != nil {
				return err
			}
			named[status.Leader] = true
			if status.Leader == status.Header.MemberId {
				leader = i
			}
		}
		if leader < 0 || len(named) > 1 {
			return errors.New("the members do not agree")
		}
		return nil
	})
	return leader
}

func WaitClientV3(t testing.TB, kv clientv3.KV) {
	retry(t, "a client to read", func(ctx context.Context) error {
		_, err := kv.Get(ctx, "/")
		return err
	})
}

func (c *cluster) flags() []string {
	var peers []string
	for _, m := range c.Members {
		peers = append(peers, fmt.Sprint(m.id, "=", m.peer))
	}
	progress := c.config.WatchProgressNotifyInterval
	if progress == 0 { // some tests set a global variable instead, whose getter adds jitter
		progress = v3rpc.GetProgressReportInterval().Truncate(time.Second)
	}
	timeout := electionTicks * tickDuration
	flags := []string{"serve", "--members", strings.Join(peers, ","),
		"--election-timeout", fmt.Sprint(timeout, "-", 2*timeout), "--heartbeat", fmt.Sprint(timeout / 5)}
	flags = withFlag(flags, "--progress-interval", progress.Milliseconds(), "ms")
	flags = withFlag(flags, "--operations-max", int64(c.config.MaxTxnOps), "")
	return withFlag(flags, "--request-bytes-max", int64(c.config.MaxRequestBytes), "B")
}

func withFlag(flags []string, name string, value int64, unit string) []string {
	if value == 0 {
		return flags
	}
	return append(flags, name, fmt.Sprint(value, unit))
}

func retry(t testing.TB, what string, attempt func(context.Context) error) {
	for began := time.Now(); ; time.Sleep(tickDuration) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		err := attempt(ctx)
		cancel()
		if err == nil {
			return
		}
		if time.Since(began) > 20*time.Second {
			t.Fatalf("timed out waiting for %s: %v", what, err)
		}
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
