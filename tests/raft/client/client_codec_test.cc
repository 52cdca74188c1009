// What unpacking a client's bytes may cost.
#include <coracle/raft/client_codec.h>

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace coracle::raft {
namespace {

TEST(ClientCodec, LimitsMemoryOnlyOnRequest) {
  using Names = std::vector<std::string>;
  const SharedBytes bytes = pack(Names(100'000));
  const std::size_t needed = 100'000 * sizeof(std::string);
  EXPECT_FALSE(unpack_within<Names>(bytes, needed - 1).has_value());
  EXPECT_TRUE(unpack_within<Names>(bytes, needed).has_value());
  EXPECT_TRUE(unpack<Names>(bytes).has_value());
}

}  // namespace
}  // namespace coracle::raft
