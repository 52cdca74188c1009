// Variants, sets and deques. A separate program, because it has a Codec of its own for some of
// them.
#include <gtest/gtest.h>

#include <coracle/net/codec.h>

namespace coracle::net {

// A program's own codec wins over the library's.
template <class T>
struct Codec<std::multiset<T>> {
  static void pack(Packer& out, const std::multiset<T>&) { out.string("own"); }
};
template <class... T>
struct Codec<std::variant<short, T...>> {
  static void pack(Packer& out, const std::variant<short, T...>&) { out.string("own"); }
};

template <>
inline constexpr std::string_view kVariantTag<std::set<int>> = "numbers";

namespace {

struct Put {
  static constexpr std::string_view kTag = "put";
  int value = 0;
  static auto fields(auto& self) { return std::tie(self.value); }
  friend bool operator==(const Put&, const Put&) = default;
};
struct Clear {
  static constexpr auto kTag = "clear";
  static auto fields(auto&) { return std::tie(); }
  friend bool operator==(const Clear&, const Clear&) = default;
};

// Writes one type and reads another. Returns the error.
template <class From, class To>
std::string convert(const From& from, const To& expected) {
  std::vector<std::byte> bytes;
  Packer out(bytes);
  pack_value(out, from);
  Unpacker in(bytes);
  in.limit_allocations(10'000);
  To to{};
  if (!unpack_value(in, to)) return in.error();
  return to == expected && in.at_end() ? "" : "another value";
}

TEST(VariantCodec, SurvivesNewAndReorderedAlternatives) {
  using Old = std::variant<Put, int, std::string, std::monostate>;
  using New = std::variant<std::set<int>, Clear, std::monostate, std::string, std::int64_t, Put>;
  EXPECT_EQ(convert(Old(Put{7}), New(Put{7})), "");
  EXPECT_EQ(convert(Old(7), New(std::int64_t{7})), "");
  EXPECT_EQ(convert(Old("text"), New("text")), "");
  EXPECT_EQ(convert(Old(std::monostate()), New(std::monostate())), "");
  EXPECT_EQ(convert(New(Clear()), New(Clear())), "");
  EXPECT_EQ(convert(New(std::set{1}), std::pair(std::string("numbers"), std::vector{1})), "");
  EXPECT_EQ(convert(New(Clear()), Old()), "unknown tag \"clear\"");
}

TEST(VariantCodec, SaysWhatIsWrong) {
  const std::variant<Put, Clear> any;
  EXPECT_EQ(convert(std::tuple("put"), any), "expected a tag and a value, got 1 elements");
  EXPECT_EQ(convert(std::pair(0, 0), any), "tag: expected string, got integer");
  EXPECT_EQ(convert(std::pair("put", 0), any), "put: expected array, got integer");
  EXPECT_EQ(convert(std::pair("a\nb", 0), any), "unknown tag \"a\\x0ab\"");
}

TEST(ContainerCodec, SetsAndDequesAreArrays) {
  EXPECT_EQ(convert(std::vector{3, 1, 2}, std::set{1, 2, 3}), "");
  EXPECT_EQ(convert(std::set<int, std::greater<>>{1, 2}, std::deque{2, 1}), "");
  EXPECT_EQ(convert(std::deque{1, 1}, std::multiset<int, std::less<>>{1, 1}), "");
  EXPECT_EQ(convert(std::vector{1, 1}, std::set{1}), "element 2 is a duplicate");
  EXPECT_NE(convert(std::vector<std::set<int>>(50), std::vector<std::deque<int>>(50)), "")
      << "empty deques take memory";
}

TEST(ContainerCodec, GivesWayToTheCodecOfAProgram) {
  EXPECT_EQ(convert(std::multiset{1}, std::string("own")), "");
  EXPECT_EQ(convert(std::variant<short, int>(), std::string("own")), "");
  static_assert(!Unpackable<std::multiset<int>>);
}

}  // namespace
}  // namespace coracle::net
