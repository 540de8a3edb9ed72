#include "records/audit/audit_match.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

std::string record(const std::string& actor, const std::string& action, const std::string& object) {
  return R"({"seq":7,"ts":"2026-12-24T17:00:00.000Z","node":"web-1","actor":")" + actor +
         R"(","role":"admin","action":")" + action + R"(","object":")" + object +
         R"(","params":{"actor":"mallory","action":"deploy"},"outcome":"ok"})";
}

TEST(AuditMatch, a_user_is_found_by_login_however_the_rights_were_got) {
  const AuditMatch alice("alice", "");
  EXPECT_TRUE(alice(record("alice", "rpc", "")));
  EXPECT_TRUE(alice(record("alice via sudo", "rpc", "")));
  EXPECT_FALSE(alice(record("alice2", "rpc", "")));
  EXPECT_FALSE(AuditMatch("mallory", "")(record("alice", "rpc", ""))) << "found in the parameters";
  EXPECT_TRUE(AuditMatch("service:*", "")(record("service:web@web-1", "rpc", "")));
  EXPECT_TRUE(AuditMatch("bob", "token.issue")(
      R"({"actor":"ci","action":"token.issue","object":"ci","params":{"expires":"","issued_by":"bob"}})"));
  EXPECT_TRUE(AuditMatch("a\"b", "")(record(R"(a\"b)", "rpc", "")));
}

TEST(AuditMatch, an_action_is_found_by_its_name_or_by_the_method_that_was_called) {
  const std::string call = record("alice", "rpc", "system/execute_command@web-1");
  for (const char* glob : {"rpc", "system.execute_command", "system/execute_command", "system.*", "*command"})
    EXPECT_TRUE(AuditMatch("", glob)(call)) << glob;
  EXPECT_FALSE(AuditMatch("", "deploy*")(call));
  EXPECT_TRUE(AuditMatch("", "run")(call)) << "the word of the command line";
  EXPECT_TRUE(AuditMatch("", "run")(record("alice", "job.end", "k7m2xq-web-1")));
  EXPECT_TRUE(AuditMatch("", "unit")(record("alice", "rpc", "system/service_action@web-1")));
  EXPECT_FALSE(AuditMatch("", "run")(record("alice", "rpc", "shop/buy@web-1")));
  EXPECT_TRUE(AuditMatch("", "deploy*")(record("alice", "deploy.rollback", "web")));
  EXPECT_FALSE(AuditMatch("bob", "deploy*")(record("alice", "deploy", "web")));
}

TEST(AuditMatch, commands_that_share_an_action_are_told_apart) {
  const auto line = [](const std::string& action, const std::string& object, const std::string& params) {
    return R"({"seq":7,"action":")" + action + R"(","object":")" + object + R"(","params":)" + params + '}';
  };
  const std::vector<std::pair<std::string, std::string>> caused{
      {"reboot", line("job.start", "j", R"({"reboot":{}})")},
      {"reboot", line("job.end", "j", R"({"kind":"reboot"})")},
      {"patch", line("job.start", "j", R"({"patch":{"reboot":true}})")},
      {"upgrade rollback", line("job.start", "j", R"({"command":"p2p_admin __upgrade rollback"})")},
      {"upgrade finish", line("job.start", "j", R"({"command":"p2p_admin __upgrade finish"})")},
      {"jobs retry", line("job.start", "j", R"({"command":"true","retry_of":"i"})")},
      {"config set", line("job.start", "j", R"({"config":{"log.level":"warn"}})")},
      {"config unset", line("config.change", "j", R"({"log.level":null,"change_count":1})")},
      {"unit stop", line("job.start", "j", R"({"unit":{"action":"stop"}})")},
      {"unit restart", line("rpc", "system/service_action@web-1", R"({"action":"restart"})")},
      {"cache invalidate", line("broadcast", "system/invalidate_results@3", "{}")},
      {"audit verify", line("rpc", "system/verify_audit@web-1", "{}")}};
  for (const auto& [command, ignored] : caused)
    for (const auto& [cause, text] : caused)
      EXPECT_EQ(AuditMatch("", command)(text), command == cause) << command << ": " << text;
}

}  // namespace
}  // namespace p2p
