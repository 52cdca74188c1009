// What handlers return, cookies, and forms.
#include <map>

#include "tests/net/http/http_world.h"

namespace coracle::net {
namespace {

struct Spot {
  int x = 1;
};
CORACLE_FIELDS(Spot, x)

template <class T>
void expect_answer(T value, const std::string& body, const std::string& type) {
  HttpWorld world([&](HttpServer& server) {
    server.get("/plain", [&](HttpRequest&) -> const T& { return value; });
    server.get("/task", [&](HttpRequest&) -> Task<T> { co_return value; });
  });
  for (const char* path : {"/plain", "/task"}) {
    const std::string answer = world.ask(get(path));
    EXPECT_EQ(body_of(answer), body);
    EXPECT_TRUE(header_of(answer, "Content-Type").starts_with(type));
  }
}

TEST(HttpHandlers, ReturnTheSameWithAndWithoutACoroutine) {
  expect_answer("a", "a", "text/plain");
  expect_answer(std::string("a"), "a", "text/plain");
  expect_answer(std::string_view("a"), "a", "text/plain");
  expect_answer(Spot(), "{\"x\":1}\n", "application/json");
  expect_answer(std::vector{Spot()}, "[{\"x\":1}]\n", "application/json");
  expect_answer(std::map<std::string, int>{{"a", 2}}, "{\"a\":2}\n", "application/json");
  static_assert(!HttpResult<int> && !HttpResult<void> && !HttpResult<std::vector<std::byte>>);
}

TEST(Cookies, AreFoundAmongMalformedOnes) {
  const HttpHeaders headers(
      "Cookie: junk; ba=0;a=1=2; a=3; j={\"x\": 1}\r\ncookie: q=\"x y\"; p=100%; e=\r\n");
  EXPECT_EQ(headers.find_cookie("a"), "1=2");
  EXPECT_EQ(headers.find_cookie("q"), "x y");
  EXPECT_EQ(headers.find_cookie("p"), "100%");
  EXPECT_EQ(headers.find_cookie("e"), "");
  EXPECT_EQ(headers.find_cookie("A"), std::nullopt);
}

TEST(Cookies, KeepAnyValueAndAreRefusedIfBrowsersWouldDropThem) {
  const auto line = [](const char* name, const std::string& value, CookieOptions options = {}) {
    return std::string(*HttpResponse().set_cookie(name, value, options).header("Set-Cookie"));
  };
  EXPECT_EQ(line("a", "; x\r\n"), "a=%3B%20x%0D%0A; Path=/; HttpOnly; SameSite=Lax");
  EXPECT_EQ(line("a", "", {"/p", "d.test", 0s, true, false, SameSite::none}),
            "a=; Path=/p; Domain=d.test; Max-Age=0; Secure; SameSite=None");
  EXPECT_EQ(HttpHeaders("Cookie: " + line("a", pattern(999)) + "\r\n").find_cookie("a"),
            pattern(999));
  EXPECT_THROW(line("a b", ""), Error);
  EXPECT_THROW(line("a", std::string(4096, 'x')), Error);
  EXPECT_THROW(line("a", "", {.path = "/; Secure"}), Error);
  EXPECT_THROW(line("a", "", {.same_site = SameSite::none}), Error);
  EXPECT_THROW(line("__Host-a", "", {.path = "/p", .is_secure = true}), Error);
}

std::string form_request(const std::string& path, const std::string& type, std::size_t size) {
  return request_with("POST", path,
                      fmt::format("Content-Type: {}\r\nContent-Length: {}\r\n", type, size));
}

// Returns    the fields or the status, which must be the same in memory and byte by byte.
std::string fields_in(
    const std::string& body,
    const std::string& type = "Multipart/Form-Data; charset=utf-8; Boundary=\"b\"") {
  const auto print = [](const FormField& field) {
    return field.name + (field.filename ? "(" + *field.filename + ")" : "") + field.content_type +
           "=" + field.value + "|";
  };
  HttpWorld world([&](HttpServer& server) {
    server.post("/whole", [&](HttpRequest& request) -> Task<std::string> {
      const Form form = co_await read_form(request);
      std::string all;
      for (const FormField& field : form.fields) all += print(field);
      co_return all;
    });
    server.post("/parts", [&](HttpRequest& request) -> Task<std::string> {
      FormReader form(request);
      std::string all;
      while (auto field = co_await form.next()) {
        field->value = co_await form.text();
        all += print(*field);
      }
      co_return all;
    });
  });
  std::vector<std::string> parts{form_request("/parts", type, body.size())};
  for (const char each : body) parts.emplace_back(1, each);
  const std::string whole = world.ask(form_request("/whole", type, body.size()) + body);
  EXPECT_EQ(body_of(world.send(parts).text), body_of(whole));
  return status_of(whole) == 200 ? body_of(whole) : std::to_string(status_of(whole));
}

TEST(Forms, UrlEncoded) {
  const std::string type = "application/x-www-form-urlencoded; charset=UTF-8";
  EXPECT_EQ(fields_in("a=1+%C3%BC&&a=%2b=&flag&%26=100%&=x&z=%4", type),
            "a=1 ü|a=+=|flag=|&=100%|=x|z=%4|");
  EXPECT_EQ(fields_in("", type), "");
  EXPECT_EQ(fields_in(std::string(9000, 'n'), type), "413");
  std::string many;
  for (int each = 0; each <= 10'000; ++each) many += "a&";
  EXPECT_EQ(fields_in(many, type), "413");
  EXPECT_EQ(fields_in("{}", "application/json"), "415");
}

const std::string kFormPart = "--b\r\ncontent-disposition: form-data; name=a";

TEST(Forms, Multipart) {
  EXPECT_EQ(fields_in("before\r\n" + kFormPart + "\r\n\r\n1\r\n--bx\r\n\r\n" + kFormPart +
                      "; filename=\"\"\r\nContent-Type: t/t\r\n\r\n\r\n--b--\r\nafter"),
            "a=1\r\n--bx\r\n|a()t/t=|");
  EXPECT_EQ(fields_in(kFormPart + "\r\n\r\n" + kFormPart + "\r\n\r\n2\r\n--b--"), "a=|a=2|");
  EXPECT_EQ(fields_in("--b--"), "");
  EXPECT_EQ(fields_in(kFormPart + "\r\n\r\ncut"), "400");
  EXPECT_EQ(fields_in("--b\r\n\r\nx\r\n--b--"), "400");
  EXPECT_EQ(fields_in("--b--", "multipart/form-data"), "400");
  EXPECT_EQ(fields_in(kFormPart + std::string(9000, 'x')), "413");
}

TEST(Forms, NameFilesWithoutTheirFolders) {
  for (const auto& [sent, name] : {std::pair(R"(="C:\x\ü;1.txt")", "ü;1.txt"),
                                   {"=\"../../x\"", "x"},
                                   {"=..", ""},
                                   {R"(="%22\"a")", "\"\"a"},
                                   {"*=UTF-8''..%2F%C3%BC%00", "ü"}}) {
    EXPECT_EQ(fields_in(kFormPart + "; filename" + sent + "\r\n\r\n\r\n--b--"),
              fmt::format("a({})=|", name));
  }
}

TEST(Forms, StreamFilesBeyondTheLimitOfBodies) {
  std::string file;
  HttpWorld world([&](HttpServer& server) {
    server.post("/", [&](HttpRequest& request) -> Task<std::string> {
      FormReader form(request);
      co_await form.next();  // is skipped
      co_await form.next();
      std::array<char, 5000> buffer{};
      while (const std::size_t bytes =
                 co_await form.read(std::as_writable_bytes(std::span(buffer))))
        file.append(buffer.data(), bytes);
      co_await form.next();
      co_return co_await form.text();
    });
  });
  const std::string part = kFormPart + "\r\n\r\n" + pattern(2'000'000) + "\r\n";
  const std::string body = part + part + part + "--b--";
  EXPECT_EQ(status_of(world.ask(form_request("/", "multipart/form-data; boundary=b", body.size()) +
                                body)),
            413);
  expect_equal_bytes(file, pattern(2'000'000));
}

}  // namespace
}  // namespace coracle::net
