// Named fields, JSON, and JSON in requests and responses.
#include <coracle/net/http_json.h>
#include <coracle/net/json/base64.h>
#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

struct Twig {
  static constexpr std::string_view kTag = "twig";
  static constexpr std::size_t kRequiredFields = 1;
  std::string name;
  std::uint8_t age = 7;
  std::vector<Twig> twigs{};
};
CORACLE_FIELDS(Twig, name, age, twigs)

struct Unnamed {
  int x = 0;
  static auto fields(auto& self) { return std::tie(self.x); }
};

struct AllKinds {
  bool flag = false;
  float real = 0;
  std::optional<std::vector<std::byte>> bytes;
  std::map<int, std::set<int>> numbered;
  std::map<std::pair<int, int>, Unnamed> grid;
  std::variant<std::monostate, Twig> choice;
  std::chrono::seconds time{};
  std::uint64_t large = 0;
};
CORACLE_FIELDS(AllKinds, flag, real, bytes, numbered, grid, choice, time, large)

template <class T>
std::string json_fault(std::string_view text) try {
  return print_json(parse_json<T>(text));
} catch (const JsonError& error) {
  return error.what();
}

TEST(Json, HasLargeIntegersAsStringsToo) {
  EXPECT_EQ(json_fault<std::uint64_t>(R"("18446744073709551615")"), "18446744073709551615");
  EXPECT_EQ(json_fault<std::optional<std::int64_t>>(R"("-9007199254740993")"), "-9007199254740993");
  for (const char* text : {R"("")", R"("1 ")", R"("1.0")", R"("0x1")", R"("18446744073709551616")"})
    EXPECT_EQ(json_fault<std::uint64_t>(text), "expected integer, got string");
  EXPECT_EQ(json_fault<int>(R"("1")"), "expected integer, got string");
  using Id = QuotedInteger<std::int64_t>;
  Id id = 1;
  id += 2;
  EXPECT_EQ(std::hash<Id>()(id++), std::hash<std::int64_t>()(3));
  EXPECT_EQ(--id, 3);
  using Ids = std::map<Id, std::optional<Id>>;
  EXPECT_EQ(json_fault<Ids>(R"({"1":9007199254740993,"2":"-3","3":null})"),
            R"({"1":"9007199254740993","2":"-3","3":null})");
}

TEST(Json, HasAFormForEachType) {
  const std::string text =
      R"({"flag":true,"real":0.1,"bytes":"AP8=","numbered":{"-1":[1,2]},"grid":[[[1,2],[3]]],)"
      R"("choice":{"twig":{"name":"ä\n\"","age":1,"twigs":[]}},"time":-3,)"
      R"("large":18446744073709551615})";
  const auto all = parse_json<AllKinds>(text);
  EXPECT_EQ(all.bytes, (std::vector{std::byte{0}, std::byte{255}}));
  EXPECT_EQ(all.grid.at({1, 2}).x, 3);
  EXPECT_EQ(print_json(all), text);
  EXPECT_EQ(print_json(std::string("\xff")), "\"\xef\xbf\xbd\"");
  EXPECT_EQ(print_json(std::numeric_limits<double>::infinity()), "null");
}

TEST(Json, ErrorsNameTheField) {
  EXPECT_EQ(json_fault<Twig>("{}"), R"(field "name" is missing)");
  EXPECT_EQ(json_fault<Twig>("[]"), "expected object, got array");
  EXPECT_EQ(json_fault<Twig>(R"({"Name":""})"),
            R"(unknown field "Name" (there are: name, age, twigs))");
  EXPECT_EQ(json_fault<Twig>(R"({"twigs":[{"age":256}]})"),
            R"(field "twigs": element 1: field "age": expected integer from 0 to 255, got 256)");
  EXPECT_EQ(json_fault<AllKinds>(R"({"bytes":"?"})"), R"(field "bytes": expected bytes in base64)");
  EXPECT_EQ(json_fault<Packed>(std::string(100'000, '[')),
            "the JSON is nested deeper than 100 levels");
  EXPECT_TRUE(json_fault<Twig>("{").starts_with("not JSON: parse error at line 1"));
  EXPECT_EQ(parse_json<Twig>(R"({"name":"a","new":[1]})", UnknownFields::skip).age, 7);
}

TEST(Json, IsReadAsEditorsSaveIt) {
  const std::string text = "{\"name\": \"a\",\r\n \"age\": 2.0}\r\n";
  for (const std::string& saved : {text, "\xef\xbb\xbf" + text}) {
    EXPECT_EQ(json_fault<Twig>(saved), R"({"name":"a","age":2,"twigs":[]})");
  }
}

TEST(Json, Base64HasTheVectorsOfItsRfc) {
  const std::array texts{"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
  for (std::size_t size = 0; size < texts.size(); ++size) {
    EXPECT_EQ(encode_base64(std::string("foobar", size)), texts[size]);
    EXPECT_EQ(decode_base64(texts[size]), std::string("foobar", size));
  }
}

TEST(NamedFields, AreAnArrayThatMayGrow) {
  std::vector<std::byte> named;
  std::vector<std::byte> plain;
  Packer to_named(named);
  Packer to_plain(plain);
  pack_value(to_named, Twig{"a"});
  pack_value(to_plain, std::tuple("a", 7, std::vector<int>()));
  EXPECT_EQ(named, plain);
  plain.clear();
  pack_value(to_plain, std::tuple("older"));
  pack_value(to_plain, std::tuple("newer", 1, std::vector<int>(), true));
  Unpacker in(plain);
  for (const int age : {7, 1}) {
    Twig twig;
    EXPECT_TRUE(unpack_value(in, twig));
    EXPECT_EQ(twig.age, age);
  }
  EXPECT_TRUE(in.at_end());
}

TEST(HttpJson, ReadsBodiesAndAnswersExceptions) {
  HttpWorld world([](HttpServer& server) {
    server.post("/", [](HttpRequest& request) -> Task<HttpResponse> {
      const Twig twig = co_await read_json<Twig>(request);
      if (twig.age == 0) throw std::out_of_range(twig.name);
      co_return json_response(twig.name.size(), 201);
    });
    server.on_exception<std::logic_error>(
        [](const HttpRequest&, const std::logic_error& error) -> std::optional<HttpResponse> {
          const std::string_view why = error.what();
          if (why == "throws") throw std::runtime_error("again");
          if (why == "passes") return std::nullopt;
          return json_error(422, "young", why);
        });
    server.on_response(errors_as_json);
  });
  const auto post = [&](const std::string& body, const std::string& headers = {}) {
    return world.ask(
        request_with("POST", "/",
                     headers + "Content-Length: " + std::to_string(body.size()) + "\r\n") +
        body);
  };
  EXPECT_EQ(body_of(post(R"({"name":")" + std::string(100'000, 'x') + "\"}")), "100000\n");
  EXPECT_EQ(body_of(post("")), R"({"error":"bad_request","message":"field \"name\" is missing"})"
                               "\n");
  EXPECT_EQ(status_of(post(R"({"name":"a","age":0})")), 422);
  EXPECT_EQ(status_of(post(R"({"name":"throws","age":0})")), 500);
  EXPECT_EQ(status_of(post(R"({"name":"passes","age":0})")), 500);
  EXPECT_EQ(status_of(post(R"({"name":"a"})", "Origin: http://x\r\n")), 415);
  const std::string page = "Origin: http://x\r\nContent-Type: application/";
  EXPECT_EQ(status_of(post(R"({"name":"a"})", page + "merge-patch+JSON; a=b\r\n")), 201);
  EXPECT_EQ(status_of(post(R"({"name":"a"})", page + "x-www-form-urlencoded; a=+json\r\n")), 415);
  EXPECT_EQ(
      status_of(post(R"({"name":"a"})",
                     "Origin: http://x\r\nContent-Type: Application/JSON; charset=utf-8\r\n")),
      201);
}

enum class Shade : std::uint8_t { light = 3, dark, unlisted };
CORACLE_ENUM(Shade, light, dark)

TEST(Json, RefusesWhatAProgramDoesNotExpect) {
  EXPECT_TRUE(json_fault<Twig>(R"({"name":"cut \ud83d"})")
                  .starts_with(R"(field "name": a string has a lone surrogate)"));
  EXPECT_TRUE(
      json_fault<Twig>(R"({"name":"","\ude00":1})").starts_with("a string has a lone surrogate"));
  EXPECT_EQ(parse_json<Shade>(R"("dark")"), Shade::dark);
  EXPECT_EQ(print_json(std::vector{Shade::light, Shade::unlisted}), R"(["light",5])");
  EXPECT_EQ(json_fault<Shade>(R"("Dark")"), R"x(unknown value "Dark" (there are: light, dark))x");
  EXPECT_EQ(json_fault<Shade>("200"), "expected string, got integer");
  EXPECT_EQ(json_fault<float>("1e300"), "expected a finite number");
  EXPECT_EQ(json_fault<Twig>(R"({"name":"a","name":"b"})"), R"(field "name" is a duplicate)");
  EXPECT_EQ(json_fault<AllKinds>(R"({"grid":[[1]]})"),
            R"(field "grid": element 1: expected [key, value])");
  const std::vector stored{std::byte{5}};
  Unpacker in(stored);
  Shade shade{};
  EXPECT_TRUE(unpack_value(in, shade));
  EXPECT_EQ(shade, Shade::unlisted);
}

}  // namespace
}  // namespace coracle::net
