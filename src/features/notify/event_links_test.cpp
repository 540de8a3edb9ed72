#include "notify/event_links.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

TEST(EventLinks, a_message_links_to_the_page_that_its_events_share) {
  const std::pair<std::string, std::string> cases[] = {
      {R"({"job_id": "j-1", "runbook": "trim", "nodes": ["web"]})", "jobs/j-1"},
      {R"({"job_id": "j-1"}, {"job_id": "j-2"})", "jobs"},
      {R"({"job_id": "j-1"}, {"service": "shop"})", ""},
      {R"({"job_id": null, "runbook": "trim"})", "runbooks/trim"},
      {R"({"scope": {"service": "shop"}, "nodes": ["web"]}, {"service": "shop"})", "services/shop"},
      {R"({"service": "a> b"})", "services/a%3E%20b"},
      {R"({"service": null, "nodes": ["web"]})", "nodes/web"},
      {R"({"kind": "notify", "nodes": ["ctl"]})", "notifications"},
      {R"({"scope": {"machine": false}, "nodes": ["ctl"]})", ""},
      {R"({"nodes": ["web", "db"]})", ""},
      {R"({"nodes": ["web"]}, {"service": "shop"})", ""}};
  for (const auto& [events, page] : cases) {
    const Value message{{"events", json::parse('[' + events + ']').value()}, {"events_omitted", 0}};
    EXPECT_EQ(with_links("https://a", message)["link"].as_string(), "https://a/ui/#/" + page) << events;
  }
}

}  // namespace
}  // namespace p2p
