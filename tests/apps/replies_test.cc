// A client of this release reads the replies of servers of all earlier ones, which lack the fields
// that were added since. When a release is made, add its number of fields to each reply below, and
// never change the numbers that are there.
#include <gtest/gtest.h>

#include <cstddef>
#include <initializer_list>
#include <string>
#include <tuple>
#include <vector>

#include <coracle/net/codec.h>
#include <coracle/raft/client.h>
#include <coracle/raft/client_backup.h>
#include <coracle/raft/service/view/server_observer.h>
#include <coracle/raft/service/view/server_status.h>
#include "apps/cli/map/map_messages.h"

namespace coracle::app {

using namespace service_detail;

namespace {

template <class T>
constexpr std::size_t kFieldsOf = std::tuple_size_v<decltype(T::fields(std::declval<T&>()))>;

// Returns    a reply that has only its first fields.
template <class T>
std::vector<std::byte> first_fields(const T& reply, std::size_t fields) {
  std::vector<std::byte> whole;
  net::Packer all(whole);
  net::pack_value(all, reply);
  net::Unpacker in(whole);
  std::uint32_t present = 0;
  EXPECT_TRUE(in.array(present));
  std::vector<std::byte> bytes;
  net::Packer out(bytes);
  out.array(fields);
  for (std::size_t i = 0; i < fields; ++i) {
    net::Packed field;
    EXPECT_TRUE(net::unpack_value(in, field));
    out.packed(field.bytes);
  }
  return bytes;
}

template <class T>
void expect_readable(const char* name, std::initializer_list<std::size_t> fields_of_releases) {
  EXPECT_LE(std::size_t{T::kRequiredFields}, *fields_of_releases.begin()) << name;
  for (const std::size_t fields : fields_of_releases) {
    ASSERT_LE(fields, kFieldsOf<T>) << name << " has lost a field";
    const std::vector<std::byte> bytes = first_fields(T(), fields);
    net::Unpacker in(bytes);
    T reply;
    EXPECT_TRUE(net::unpack_value(in, reply)) << name << ": " << in.error();
  }
}

// 0.0 and 0.1
TEST(Replies, OfEarlierReleasesCanBeRead) {
  expect_readable<ServerStatus>("status", {8, 12});
  expect_readable<MapAnswer>("command", {2, 2});
  expect_readable<MapPage>("dump", {3, 3});
  expect_readable<raft::MemberStatus>("members of status", {3});
  expect_readable<raft::MemberInfo>("members", {3});
  expect_readable<raft::BackupInfo>("take_backup", {3});
  expect_readable<Observation>("observe", {11});
  expect_readable<ObservedLink>("links of observe", {3});
  expect_readable<ObservedEvent>("events of observe", {7});
  expect_readable<ObservedVote>("votes of observe", {6});
}

// What a server does not report must not be shown as something else.
TEST(Replies, AStatusWithoutLaterFieldsIsThatOfAWholeLog) {
  const ServerStatus sent{.id = 1, .role = "leader", .term = 2, .leader = 1, .last_index = 9};
  const std::vector<std::byte> bytes = first_fields(sent, 8);
  net::Unpacker in(bytes);
  ServerStatus status;
  ASSERT_TRUE(net::unpack_value(in, status));
  EXPECT_EQ(describe_log(status), "log=1..9 snapshot=none\nrelease=1 knows=1\n");
}

// 0.1 knows release 1, and says nothing about it.
TEST(Replies, AnObservationWithoutLaterFieldsIsThatOfRelease1) {
  const std::vector<std::byte> bytes = first_fields(Observation{.accepts = {.number = 2}}, 11);
  net::Unpacker in(bytes);
  Observation seen;
  ASSERT_TRUE(net::unpack_value(in, seen));
  EXPECT_EQ(seen.accepts, raft::kUnnamedRelease);
}

// 0.1 knows the members' logs, but not which release they know.
TEST(Replies, AnEarlierLeaderDoesNotSayWhatTheMembersKnow) {
  ServerStatus status{.id = 1, .role = "leader", .leader = 1, .members = {{.id = 2}}};
  EXPECT_NE(describe_log(status).find("member=2 matched=0 silent_for=0ms\n"), std::string::npos);
  status.known_release.number = 2;
  EXPECT_NE(describe_log(status).find("silent_for=0ms knows=1\n"), std::string::npos);
}

TEST(Replies, AStatusNamesTheMembersThatANewClusterWaitsFor) {
  const ServerStatus status{.id = 1, .role = "follower", .awaited_members = {2, 3}};
  EXPECT_NE(describe_log(status).find("awaits_members=2,3 "), std::string::npos);
  EXPECT_NE(to_json(status).find("awaited_members"), std::string::npos);
}

}  // namespace
}  // namespace coracle::app
