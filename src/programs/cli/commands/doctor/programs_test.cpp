#include "cli/commands/doctor/programs.hpp"

#include "cli/commands/doctor/kit_test.hpp"

namespace p2p {
namespace {

TEST_F(DoctorTest, an_unreachable_redis_is_no_failure_and_its_password_is_not_shown) {
  check_redis("redis://:hunter2@127.0.0.1:1", "", report);
  check_redis("unix:///nonexistent/redis.sock", "", report);
  EXPECT_EQ(output(),
            "warn redis: redis://127.0.0.1:1 does not respond: connection refused; results are cached in "
            "memory only (with the settings of this shell, because no node reported its own) -> start Redis, "
            "or set REDIS_URL to an empty value to run without Redis\n"
            "warn redis: unix:///nonexistent/redis.sock does not respond: no such file or directory; results "
            "are cached in memory only (with the settings of this shell, because no node reported its own) "
            "-> start Redis, or set REDIS_URL to an empty value to run without Redis\n");
}

TEST_F(DoctorTest, disabled_redis_is_ok_and_an_invalid_address_fails) {
  check_redis("", "", report);
  check_redis("localhost", "", report);
  EXPECT_EQ(
      output(),
      "ok redis: switched off (with the settings of this shell, because no node reported its own)\n"
      "FAIL redis: the URL of Redis must begin with redis://, rediss:// or unix:// (with the settings of "
      "this shell, because no node reported its own) -> "
      "set REDIS_URL to redis://user:password@host:port/db, rediss://... (TLS) or unix:///path\n");
}

TEST_F(DoctorTest, what_a_node_says_of_its_redis_is_shown_with_the_remedy) {
  const auto cache = [](bool up, Value trouble, Value troubles) {
    return Value{{"redis", Value{{"at", "redis://db:1"},
                                 {"up", up},
                                 {"trouble", std::move(trouble)},
                                 {"troubles", std::move(troubles)}}}};
  };
  Value full = Value::array();
  full.push_back(Value{{"use", "write"}, {"error", "OOM"}, {"text", "it is full"}, {"remedy", "make room"}});
  Value gone = Value::array();
  gone.push_back(Value{{"use", "connect"}, {"error", "unreachable"}, {"text", "timeout"}, {"remedy", ""}});
  report_redis_of_node(cache(true, nullptr, Value::array()), report);
  report_redis_of_node(cache(true, "it is full; make room", full), report);
  report_redis_of_node(cache(false, "timeout", gone), report);
  report_redis_of_node(cache(true, "of an older node", nullptr), report);
  report_redis_of_node(cache(false, nullptr, Value::array()), report);
  report_redis_of_node(Value{{"redis", nullptr}}, report);
  EXPECT_EQ(output(),
            "ok redis: redis://db:1 responds\n"
            "warn redis: redis://db:1 responds, but it is full -> make room\n"
            "warn redis: redis://db:1 does not respond: timeout; results are cached in memory only -> start "
            "Redis, or set REDIS_URL to an empty value to run without Redis\n"
            "warn redis: redis://db:1 responds, but of an older node -> correct REDIS_URL\n"
            "warn redis: redis://db:1 does not respond: not connected yet; results are cached in memory only "
            "-> start Redis, or set REDIS_URL to an empty value to run without Redis\n"
            "ok redis: switched off\n");
}

TEST_F(DoctorTest, a_missing_or_failing_compiler_is_a_warning) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  check_compiler(loop, "no-such-compiler", report);
  check_compiler(loop, "false", report);
  EXPECT_TRUE(
      output().starts_with("warn compiler: no-such-compiler is not installed: C++ services cannot be "
                           "compiled; compiled .so files still work -> apt install clang-19 lld-19\n"
                           "warn compiler: false failed: "))
      << output();
}

TEST_F(DoctorTest, the_version_is_read_from_the_programs_output) {
  const SystemClock clock;
  Loop loop(clock, nullptr);
  EXPECT_EQ(output_of(loop, {"echo", "1.2"}).value_or("nothing"), "1.2\n");
  EXPECT_EQ(output_of(loop, {"echo", "again"}).value_or("nothing"), "again\n");
}

}  // namespace
}  // namespace p2p
