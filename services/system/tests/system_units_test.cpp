// list_services and service_action with a fake systemctl, which records its arguments and prints what systemd
// 252 does.
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include <gmock/gmock.h>

#include "answer_kit.hpp"

namespace system_service {
namespace {

using Kind = p2p::Value::Kind;
using p2p::Errc;
using p2p::Error;
using p2p::Value;
using testing::HasSubstr;

/// The properties that the service reads, of a service that runs.
constexpr const char* shown =
    "--property=ActiveState,SubState,LoadState,Type,Result,ExecMainCode,ExecMainStatus,InvocationID,"
    "ConditionResult,ConditionTimestamp,NeedDaemonReload,UnitFileState,Requires,Requisite,BindsTo";

constexpr const char* well = R"(#!/bin/sh
here=${0%/*}
echo "$*" >> "$here/calls"
shift 2
case $1 in
list-units)
  echo 'cron.service   loaded active   running Regular background program processing daemon'
  echo 'nginx.service  loaded failed   failed  A high performance web server'
  echo 'rescue.service loaded inactive dead    Rescue Shell' ;;
show) printf 'ActiveState=active\nSubState=running\n' ;;
status) echo '* nginx.service - A high performance web server'; exit 3 ;;
restart) echo 'Job for nginx.service failed.' >&2; exit 1 ;;
esac
)";
constexpr const char* no_bus = R"(#!/bin/sh
echo "System has not been booted with systemd as init system (PID 1). Can't operate." >&2
echo "Failed to connect to bus: Host is down" >&2
exit 1
)";

/// The same of systemd 257.
constexpr const char* no_bus_257 = R"(#!/bin/sh
echo "Failed to connect to system scope bus via local transport: No such file or directory" >&2
exit 1
)";
constexpr const char* in_chroot = R"(#!/bin/sh
echo "Running in chroot, ignoring command '$3'" >&2
)";

/// Puts the program into PATH during the test.
class FakeSystemctl {
 public:
  explicit FakeSystemctl(const char* script, const char* journalctl = nullptr)
      : before_(std::getenv("PATH")) {
    char name[] = "/tmp/p2p_system_path.XXXXXX";
    path_ = ::mkdtemp(name);
    add("/systemctl", script);
    add("/journalctl", journalctl);
    ::setenv("PATH", path_.c_str(), 1);
  }
  FakeSystemctl(const FakeSystemctl&) = delete;
  FakeSystemctl& operator=(const FakeSystemctl&) = delete;
  ~FakeSystemctl() {
    ::setenv("PATH", before_.c_str(), 1);
    std::filesystem::remove_all(path_);
  }
  [[nodiscard]] std::string calls() const {
    std::ifstream file(path_ + "/calls");
    return {std::istreambuf_iterator<char>(file), {}};
  }

 private:
  void add(const char* name, const char* script) const {
    if (script == nullptr) return;
    std::ofstream(path_ + name) << script;
    std::filesystem::permissions(path_ + name, std::filesystem::perms::owner_all);
  }

  std::string before_, path_;
};

Value allowed(const char* glob) { return Value{{"services_allow", Value::array({glob})}}; }
Value act(const char* name, const char* action) { return Value{{"service_name", name}, {"action", action}}; }

TEST(System, list_services_has_every_field) {
  const FakeSystemctl systemctl(well);
  ServiceUnderTest system;
  const Value list = system.call("list_services");
  expect_fields(list, {{"services", Kind::array},
                       {"total", Kind::integer},
                       {"timestamp", Kind::string},
                       {"truncated", Kind::boolean}});
  ASSERT_EQ(list["services"].size(), 3U);
  for (const Value& unit : list["services"].as_array())
    expect_fields(unit, {{"name", Kind::string},
                         {"load", Kind::string},
                         {"active", Kind::string},
                         {"sub", Kind::string},
                         {"description", Kind::string}});
  EXPECT_EQ(systemctl.calls(),
            "--no-ask-password --no-pager list-units --all --full --plain --no-legend -- *.service\n");
}

TEST(System, list_services_is_cut_at_its_limit) {
  const FakeSystemctl systemctl(well);
  ServiceUnderTest system;
  const Value list = system.call("list_services", Value{{"pattern", "n*.timer"}, {"limit", 2}});
  EXPECT_EQ(list["services"].size(), 2U);
  EXPECT_EQ(list["total"].as_int(), 3);
  EXPECT_TRUE(list["truncated"].as_bool());
  EXPECT_THAT(systemctl.calls(), HasSubstr("-- n*.timer\n"));
  EXPECT_EQ(error_of(system, "list_services", Value{{"pattern", "-H evil"}, {"limit", 0}})
                .detail()["errors"]
                .size(),
            2U);
}

TEST(System, service_action_has_every_field_and_the_state_afterwards) {
  const FakeSystemctl systemctl(well);
  ServiceUnderTest system(allowed("nginx.service"));
  const Value result = system.call("service_action", act("nginx", "start"));
  expect_fields(result, {{"service_name", Kind::string},
                         {"action", Kind::string},
                         {"success", Kind::boolean},
                         {"return_code", Kind::integer},
                         {"stdout", Kind::string},
                         {"stderr", Kind::string},
                         {"active_state", Kind::string},
                         {"sub_state", Kind::string},
                         {"reason", Kind::string},
                         {"log", Kind::array},
                         {"timestamp", Kind::string},
                         {"unit_file_state", Kind::string},
                         {"warning", Kind::string}});
  EXPECT_TRUE(result["success"].as_bool());
  EXPECT_EQ(result["service_name"].as_string(), "nginx");
  EXPECT_EQ(result["active_state"].as_string(), "active");
  EXPECT_EQ(result["sub_state"].as_string(), "running");
  EXPECT_EQ(systemctl.calls(),
            "--no-ask-password --no-pager start -- nginx.service\n"
            "--no-ask-password --no-pager show " +
                std::string(shown) + " -- nginx.service\n");
}

TEST(System, a_failed_action_returns_the_message_of_systemd) {
  const FakeSystemctl systemctl(well);
  ServiceUnderTest system(allowed("nginx.*"));
  const Value result = system.call("service_action", act("nginx.service", "restart"));
  EXPECT_FALSE(result["success"].as_bool());
  EXPECT_EQ(result["return_code"].as_int(), 1);
  EXPECT_EQ(result["stderr"].as_string(), "Job for nginx.service failed.\n");
}

/// Runs when it is looked at for the first time, and has failed when it is looked at again.
constexpr const char* fails_late = R"(#!/bin/sh
here=${0%/*}
[ "$3" = show ] || exit 0
printf 'LoadState=loaded\nType=simple\nInvocationID=a1\n'
if [ -e "$here/seen" ]; then
  printf 'ActiveState=failed\nSubState=failed\nResult=exit-code\nExecMainCode=1\nExecMainStatus=3\n'
else
  : > "$here/seen"
  printf 'ActiveState=active\nSubState=running\nResult=success\n'
fi
)";
constexpr const char* journal = R"(#!/bin/sh
echo "-- Journal begins at Thu 2026-12-24 17:00:00 UTC. --"
echo "$*"
echo "2026-12-24T17:42:44+0000 nginx[21]: unknown directive"
)";
constexpr const char* closed_journal = R"(#!/bin/sh
echo "No journal files were opened due to insufficient permissions." >&2
exit 1
)";

TEST(System, a_unit_that_fails_a_moment_after_its_start_has_failed_and_shows_its_log) {
  const FakeSystemctl systemctl(fails_late, journal);
  ServiceUnderTest system(allowed("nginx.service"));
  const Value result = system.call("service_action", act("nginx", "restart"));
  EXPECT_FALSE(result["success"].as_bool());
  EXPECT_EQ(result["return_code"].as_int(), 0);
  EXPECT_EQ(result["active_state"].as_string(), "failed");
  EXPECT_EQ(result["reason"].as_string(), "nginx.service has failed: its process exited with status 3");
  ASSERT_EQ(result["log"].size(), 2U);
  EXPECT_THAT(
      result["log"][0].as_string(),
      testing::MatchesRegex(
          "--namespace=[*] --no-pager --no-hostname --output=short-iso --lines=10 --unit=nginx.service "
          "--since=....-..-.. ..:..:.. UTC"));
  EXPECT_THAT(result["log"][1].as_string(), HasSubstr("unknown directive"));
}

TEST(System, a_journal_that_may_not_be_read_names_the_group_that_may) {
  const FakeSystemctl systemctl(fails_late, closed_journal);
  ServiceUnderTest system(allowed("nginx.service"));
  const Value result = system.call("service_action", act("nginx", "start"));
  ASSERT_EQ(result["log"].size(), 1U);
  EXPECT_THAT(result["log"][0].as_string(), HasSubstr("systemd-journal"));
}

TEST(System, a_unit_that_is_not_ready_when_the_time_of_the_call_is_up_is_still_starting) {
  const FakeSystemctl systemctl(R"(#!/bin/sh
[ "$3" = show ] || exec /bin/sleep 1000
printf 'LoadState=loaded\nType=notify\nActiveState=activating\nSubState=start\n'
)");
  ServiceUnderTest system(allowed("nginx.service"));
  const auto call = system.begin("service_action", act("nginx", "start"), 2'000);
  const Value result = system.end(*call);
  EXPECT_FALSE(result["success"].as_bool());
  EXPECT_EQ(result["reason"].as_string(), "nginx.service is still starting (start)");
}

/// The result of an action when `systemctl show` prints `state`, and the action itself runs the shell commands `act`.
Value outcome_of(const char* action, const std::string& state, const std::string& commands = ":",
                 const char* journalctl = nullptr) {
  const std::string script = "#!/bin/sh\ncase $3 in\nshow) printf '%s\\n' LoadState=loaded " + state +
                             " ;;\nlist-units) echo 'db.service loaded failed failed Database' ;;\n*) " +
                             commands + " ;;\nesac\n";
  const FakeSystemctl systemctl(script.c_str(), journalctl);
  ServiceUnderTest system(allowed("*"));
  Value result = system.call("service_action", act("web", action));
  EXPECT_EQ(result["success"].as_bool(), result["reason"] == Value(""));
  return result;
}

TEST(System, a_start_that_systemd_skipped_is_no_success) {
  const std::string task = "Type=oneshot ActiveState=inactive ConditionResult=no";
  const Value skipped = "web.service was skipped: a condition for its start is not met";
  EXPECT_EQ(outcome_of("start", task + " ConditionTimestamp=today")["reason"], skipped);
  // systemd has already forgotten the unit, so that only the journal tells.
  EXPECT_EQ(
      outcome_of("start", task, ":",
                 "#!/bin/sh\necho 'T systemd[1]: web.service was skipped because of a condition'")["reason"],
      skipped);
  EXPECT_EQ(outcome_of("start", task, ":", "#!/bin/sh\necho 'T systemd[1]: Finished web.service.'")["reason"],
            Value(""));
}

TEST(System, a_failed_dependency_is_named) {
  const Value result = outcome_of("start", "ActiveState=inactive Requires=db.service",
                                  "echo 'A dependency job for web.service failed.' >&2; exit 1");
  EXPECT_EQ(result["reason"].as_string(),
            "web.service was not started because a dependency failed: db.service (failed)");
}

TEST(System, a_refused_action_is_not_explained_by_an_earlier_failure) {
  const Value result = outcome_of("start", "ActiveState=failed", R"(echo "Run 'systemctl daemon-reload'." >&2
      echo 'Failed to start web.service: Unit db.service not found.' >&2; exit 5)");
  EXPECT_THAT(result["reason"].as_string(), HasSubstr("db.service not found"));
}

TEST(System, a_changed_unit_file_is_a_warning) {
  const Value result = outcome_of("restart", "ActiveState=active NeedDaemonReload=yes");
  EXPECT_TRUE(result["success"].as_bool());
  EXPECT_THAT(result["warning"].as_string(), HasSubstr("systemctl daemon-reload"));
}

TEST(System, a_failed_reload_is_reported_although_the_unit_runs) {
  const Value result =
      outcome_of("reload", "ActiveState=active", "echo 'Job for web.service failed.' >&2; exit 1");
  EXPECT_EQ(result["reason"].as_string(), "the reload of web.service has failed; the unit is still active");
}

TEST(System, an_action_that_needs_root_names_the_unit_that_allows_it) {
  const FakeSystemctl systemctl(
      "#!/bin/sh\necho 'Failed to start nginx.service: Interactive authentication required.' >&2\nexit 4\n");
  ServiceUnderTest system(allowed("nginx.service"));
  const Value result = system.call("service_action", act("nginx", "start"));
  EXPECT_FALSE(result["success"].as_bool());
  EXPECT_THAT(result["stderr"].as_string(), HasSubstr("systemctl enable --now p2p-admin-root.socket"));
}

TEST(System, the_status_of_any_unit_can_be_read_even_if_it_does_not_run) {
  const FakeSystemctl systemctl(well);
  ServiceUnderTest system;
  const Value result = system.call("service_action", act("nginx", "status"));
  EXPECT_TRUE(result["success"].as_bool());
  EXPECT_EQ(result["return_code"].as_int(), 3);
  EXPECT_THAT(result["stdout"].as_string(), HasSubstr("high performance"));
}

TEST(System, a_unit_that_is_not_allowed_is_left_alone) {
  const FakeSystemctl systemctl(well);
  ServiceUnderTest system(allowed("nginx.service"));
  for (const char* action : {"start", "stop", "restart", "reload", "enable", "disable"}) {
    const Error error = error_of(system, "service_action", act("ssh", action));
    EXPECT_EQ(error.code(), Errc::forbidden);
    EXPECT_THAT(error.message(), HasSubstr("ssh.service is not in system.services_allow"));
    EXPECT_THAT(error.message(), HasSubstr(R"(services_allow = ["nginx.service", "ssh.service"])"));
  }
  EXPECT_EQ(systemctl.calls(), "");
}

TEST(System, a_unit_name_with_shell_syntax_an_option_or_a_path_is_invalid_params) {
  const FakeSystemctl systemctl(well);
  ServiceUnderTest system(allowed("*"));
  for (const char* name : {"; reboot", "-H evil", "../x", ""})
    EXPECT_EQ(error_of(system, "service_action", act(name, "restart")).code(), Errc::invalid_params) << name;
  EXPECT_EQ(error_of(system, "service_action", act("nginx", "reload-or-kill")).code(), Errc::invalid_params);
  EXPECT_EQ(systemctl.calls(), "");
}

TEST(System, without_systemd_both_methods_say_that_it_is_missing) {
  for (const char* script : {no_bus, no_bus_257, in_chroot, static_cast<const char*>(nullptr)}) {
    const FakeSystemctl systemctl(script);
    ServiceUnderTest system(allowed("*"));
    for (const Error& error : {error_of(system, "list_services", Value::object()),
                               error_of(system, "service_action", act("nginx", "start")),
                               error_of(system, "service_action", act("nginx", "status"))}) {
      EXPECT_EQ(error.code(), Errc::method_failed);
      EXPECT_EQ(error.message(), "systemd is not running here");
    }
  }
}

TEST(System, cancelling_a_call_ends_its_systemctl) {
  const FakeSystemctl systemctl("#!/bin/sh\nexec /bin/sleep 1000\n");
  ServiceUnderTest system;
  const auto call = system.begin("list_services", Value::object());
  EXPECT_TRUE(system.call("ping")["pong"].as_bool());
  call->running->stop(p2p::Stop::cancelled);
  EXPECT_THROW((void)system.end(*call), Error);
  system.clean_up();  // waits until it has ended; by itself it would run on
}

}  // namespace
}  // namespace system_service
