package integration

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/pkg/transport"
	"google.golang.org/grpc"
)

// A member is a process of the program $SERVER. Its log goes into the output of the test.
type member struct {
	etcdserver.ServerConfig
	*relay
	ClientTLSInfo *transport.TLSInfo
	DialOptions   []grpc.DialOption

	cluster                  *cluster
	id                       int
	data, peer, api, relayed string
	process                  *exec.Cmd // nil while it is stopped
	stopped                  chan struct{}
}

func (m *member) Restart(t testing.TB) error {
	flags := append(m.cluster.flags(), "--id", fmt.Sprint(m.id), "--data", m.data,
		"--listen", m.peer, "--api", m.api, "--client-url", "http://"+m.relayed)
	flags = withFlag(flags, "--quota", m.QuotaBackendBytes, "B")
	m.process = exec.Command(os.Getenv("SERVER"), flags...)
	m.process.Stdout, m.process.Stderr = os.Stderr, os.Stderr
	m.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(m.process.Start())
	m.stopped = make(chan struct{})
	retry(t, "a member to listen", func(context.Context) error {
		connection, err := net.Dial("tcp", m.api)
		if err == nil {
			connection.Close()
		}
		return err
	})
	m.relay = startRelay(m.relayed, m.api)
	return nil
}

func (m *member) Stop(t testing.TB) {
	if m.process == nil {
		return
	}
	m.relay.close()
	m.process.Process.Kill()
	m.process.Wait()
	if state := m.process.ProcessState; state.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Errorf("member %d had ended by itself: %v", m.id, state)
	}
	m.process = nil
	close(m.stopped)
}

// Pause isolates the member from its peers, but not from its clients, by freezing the peers.
func (m *member) Pause()  { m.signalPeers(syscall.SIGSTOP) }
func (m *member) Resume() { m.signalPeers(syscall.SIGCONT) }

func (m *member) Terminate(t testing.TB)      { m.Stop(t) }
func (m *member) GRPCAddr() string            { return m.relayed }
func (m *member) StopNotify() <-chan struct{} { return m.stopped }

func (m *member) WaitOK(t testing.TB) {
	retry(t, "a member to serve", func(ctx context.Context) error {
		_, err := m.status(ctx)
		return err
	})
}

func (m *member) Metric(name string) (string, error) {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	reply, err := client.Get("http://" + m.api + "/metrics")
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if found := regexp.MustCompile("(?m)^" + name + " (.*)").FindSubmatch(text); found != nil {
		return string(found[1]), err
	}
	return "", fmt.Errorf("no metric %s", name)
}

func NewClientV3(m *member) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: []string{m.relayed}, DialTimeout: 5 * time.Second}
	config.DialOptions = append(m.DialOptions, grpc.WithBlock())
	config.MaxCallSendMsgSize = m.cluster.config.ClientMaxCallSendMsgSize
	config.MaxCallRecvMsgSize = m.cluster.config.ClientMaxCallRecvMsgSize
	if m.ClientTLSInfo != nil {
		unsupported("TLS")
	}
	return clientv3.New(config)
}

// status asks after a linearizable read, so the leader that it names is alive.
func (m *member) status(ctx context.Context) (*pb.StatusResponse, error) {
	connection, err := grpc.DialContext(ctx, m.api, grpc.WithInsecure())
	if err != nil {
		return nil, err
	}
	defer connection.Close()
	if _, err := pb.NewKVClient(connection).Range(ctx, &pb.RangeRequest{Key: []byte("-")}); err != nil {
		return nil, err
	}
	return pb.NewMaintenanceClient(connection).Status(ctx, &pb.StatusRequest{})
}

func (m *member) signalPeers(signal os.Signal) {
	for _, peer := range m.cluster.Members {
		if peer != m && peer.process != nil {
			must(peer.process.Process.Signal(signal))
		}
	}
}

// reserveAddress leaves a socket bound, so that the kernel gives its port to no other test, even
// while a member is stopped. A server can still listen there.
func reserveAddress() string {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	must(err)
	must(syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	must(syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	name, err := syscall.Getsockname(socket)
	must(err)
	return fmt.Sprint("127.0.0.1:", name.(*syscall.SockaddrInet4).Port)
}
