#include <coracle/raft/service/page/page.h>

#include <gtest/gtest.h>

namespace coracle::app {

using namespace raft::service_detail;

namespace {

TEST(PageDocument, ALivePageNeedsNothingElse) {
  const std::string page = live_page();
  EXPECT_TRUE(page.starts_with("<!doctype html>"));
  EXPECT_EQ(page.find("src="), std::string::npos);
  EXPECT_EQ(page.find("rel=\"stylesheet\""), std::string::npos);
  EXPECT_EQ(page.find("id=\"recording\">\n"), std::string::npos);  // the script only quotes it
}

TEST(PageDocument, RecordsCanBeAppendedToAReplay) {
  const std::string page = replay_page("Seed 17", "{\"is\":\"start\"}\n");
  EXPECT_TRUE(page.ends_with("id=\"recording\">\n{\"is\":\"start\"}\n"));
  EXPECT_EQ(page, replay_page("Seed 17", "") + "{\"is\":\"start\"}\n");
}

TEST(PageDocument, ATitleIsText) {
  EXPECT_NE(replay_page("a<b & c", "").find("<title>a&lt;b &amp; c</title>"), std::string::npos);
}

// The policy in the document itself is the same, so that it also protects pages in files.
TEST(PageDocument, ItsPolicyAllowsItsOwnScriptAndStyleOnly) {
  const std::string_view policy = kPagePolicy;
  EXPECT_TRUE(policy.starts_with("default-src 'none'; script-src 'sha256-"));
  EXPECT_EQ(policy.find("unsafe"), std::string_view::npos);
  const std::string_view rules = policy.substr(0, policy.find("; frame-ancestors"));
  EXPECT_NE(live_page().find("content=\"" + std::string(rules) + "\""), std::string::npos);
}

}  // namespace
}  // namespace coracle::app
