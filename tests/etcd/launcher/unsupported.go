package integration

// What etcd's test files need to compile. Tests that use it fail with both servers.

import (
	"testing"

	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
	"go.etcd.io/etcd/pkg/transport"
)

var testTLSInfo, testTLSInfoIP, testTLSInfoExpired, testTLSInfoExpiredIP transport.TLSInfo

func (*cluster) AddAndLaunchLearnerMember(testing.TB)     { unsupported("learners") }
func (*cluster) GetLearnerMembers() ([]*pb.Member, error) { return nil, nil }
func (*member) ReadyNotify() <-chan struct{}              { return nil }

func unsupported(what string) { panic("the launcher does not support " + what) }
