#include "cli/commands/doctor/machine.hpp"

#include <sys/resource.h>

#include "cli/commands/doctor/kit_test.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {
namespace {

TEST_F(DoctorTest, a_missing_state_directory_is_ok_and_not_created) {
  check_state_dir(path("not/yet"), report);
  EXPECT_EQ(output(), "ok state dir: /not/yet does not exist yet; the first start creates it\n");
  EXPECT_FALSE(std::filesystem::exists(path("not")));
}

TEST_F(DoctorTest, a_state_directory_open_to_others_fails_with_the_command_that_mends_it) {
  folder("state", 0755);
  check_state_dir(path("state"), report);
  EXPECT_EQ(
      output(),
      "FAIL state dir: /state: has mode 0755, must be 0700; run: chmod 700 /state -> chmod 700 /state\n");
}

TEST_F(DoctorTest, a_key_file_readable_by_others_fails) {
  folder("state", 0700);
  file("state/cluster.key", 0644);
  check_state_dir(path("state"), report);
  EXPECT_TRUE(output().starts_with("FAIL state dir: /state/cluster.key: has mode 0644")) << output();
}

TEST_F(DoctorTest, a_correct_state_directory_is_ok) {
  folder("state", 0700);
  check_state_dir(path("state"), report);
  EXPECT_EQ(output(), "ok state dir: /state, private to this user\n");
}

TEST_F(DoctorTest, low_disk_space_is_a_warning_and_a_full_disk_a_failure) {
  constexpr std::uint64_t mebibyte = 1024 * 1024;
  report_space("/", 600 * mebibyte, 100'000, report);
  report_space("/", 511 * mebibyte, 100'000, report);
  report_space("/", 31 * mebibyte, 100'000, report);
  report_space("/", 600 * mebibyte, 999, report);
  ASSERT_EQ(report.lines().size(), 4U);
  EXPECT_EQ(report.lines()[0].level, DoctorLine::Level::ok);
  EXPECT_EQ(report.lines()[1].level, DoctorLine::Level::warn);
  EXPECT_EQ(report.lines()[2].level, DoctorLine::Level::fail);
  EXPECT_EQ(report.lines()[3].level, DoctorLine::Level::fail);
  EXPECT_EQ(report.lines()[1].text, "511 MiB free for the state directory (/)");
}

TEST_F(DoctorTest, an_audit_log_that_takes_much_of_the_disk_is_a_warning) {
  constexpr std::uint64_t mebibyte = 1024 * 1024;
  const std::string oldest = "2026-03-01T05:52:35.637Z";
  report_audit_log({}, 1000 * mebibyte, report);  // no node has run
  report_audit_log({.bytes = 5000, .oldest = oldest}, 20 * mebibyte, report);
  report_audit_log({.bytes = 99 * mebibyte, .oldest = oldest}, 1000 * mebibyte, report);
  report_audit_log({.bytes = 250 * mebibyte, .oldest = oldest}, 1000 * mebibyte, report);
  EXPECT_EQ(
      output(),
      "ok audit log: less than 1 MiB, records since 2026-03-01\n"
      "ok audit log: 99 MiB, records since 2026-03-01\n"
      "warn audit log: 250 MiB, records since 2026-03-01: 25 % of the disk -> to delete old records, set "
      "audit.max_size or audit.max_age, and send the node SIGHUP\n");
}

TEST_F(DoctorTest, disk_space_of_a_missing_directory_is_that_of_its_parent) {
  check_space(path("not/yet"), report);
  ASSERT_EQ(report.lines().size(), 1U);
  EXPECT_NE(output().find("free for the state directory ()"), std::string::npos) << output();
}

TEST_F(DoctorTest, services_are_counted_and_a_missing_folder_is_a_warning) {
  file("services/hello/main.cpp", 0644);
  file("services/notes/README.md", 0644);
  check_services_dir(path("services"), report);
  check_services_dir(path("nope"), report);
  EXPECT_EQ(output(),
            "ok services dir: /services, 1 service\n"
            "warn services dir: /nope does not exist: nodes will only have the built-in services -> mkdir -p "
            "/nope, or choose another folder: --services-dir DIR or SERVICES_DIR\n");
}

TEST_F(DoctorTest, a_services_folder_that_others_may_write_fails) {
  file("services/hello/main.cpp", 0644);
  ::chmod(path("services").c_str(), 0777);
  check_services_dir(path("services"), report);
  EXPECT_EQ(output(),
            "FAIL services dir: /services is writable by group and others; run: chmod go-w /services -> fix "
            "these permissions; until then, no service is loaded from the services folder\n");
}

TEST_F(DoctorTest, untrusted_services_and_invalid_names_are_listed) {
  file("services/hello/main.cpp", 0666);
  file("services/My Service/main.cpp", 0644);
  check_services_dir(path("services"), report);
  EXPECT_EQ(output(),
            "FAIL services dir: /services/hello/main.cpp is writable by group and others; run: chmod go-w "
            "/services/hello/main.cpp -> p2p_admin lint /services/hello\n"
            "warn services dir: '/services/My Service' is not loaded: invalid name for a service -> rename "
            "the folder, using only lower-case letters, digits, _ and -, starting with a letter\n");
}

TEST_F(DoctorTest, root_checks_the_services_for_the_user_of_the_node) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can give a file away";
  constexpr uid_t user = 54321;
  folder("state", 0700);
  folder("services/hello", 0755);
  file("services/hello/main.cpp", 0644);
  for (const char* mine : {"state", "services/hello", "services/hello/main.cpp"})
    ASSERT_EQ(::chown(path(mine).c_str(), user, user), 0);
  EXPECT_EQ(user_of_node(path("state")), user);
  check_services_dir(path("services"), report, user_of_node(path("state")));
  EXPECT_EQ(output(), "ok services dir: /services, 1 service\n");
}

TEST_F(DoctorTest, root_may_check_the_state_directory_of_another_user) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can give a folder away";
  folder("state", 0700);
  ASSERT_EQ(::chown(path("state").c_str(), 54321, 54321), 0);
  check_state_dir(path("state"), report);
  EXPECT_EQ(output(), "ok state dir: /state, private to uid 54321\n");
}

TEST_F(DoctorTest, a_weak_secret_fails_and_is_never_shown) {
  check_secret_strength(Secret("your-secret-key"), report);
  check_secret_strength(std::nullopt, report);
  check_secret_strength(Secret("JmN4kq0cV7xTzY2sWb9EuRg5HdLpAo3f"), report);
  const std::string text = output();
  EXPECT_TRUE(text.starts_with("FAIL secret: the secret is a publicly known default")) << text;
  EXPECT_NE(text.find("ok secret: JWT_SECRET_KEY is not set"), text.npos);
  EXPECT_NE(text.find("ok secret: JWT_SECRET_KEY is set (32 bytes)\n"), text.npos);
  EXPECT_EQ(text.find("your-secret-key"), text.npos);
}

TEST_F(DoctorTest, a_low_limit_of_open_files_is_reported) {
  report_open_files(100, report);
  report_open_files(1024, report);
  report_open_files(65536, report);
  report_open_files(RLIM_INFINITY, report);
  EXPECT_TRUE(
      output().starts_with("FAIL open files: the limit is 100 for a node started here, which allows about 68 "
                           "connections -> run ulimit"));
  EXPECT_NE(
      output().find(
          "warn open files: the limit is 1024 for a node started here, which allows about 918 connections"),
      std::string::npos);
  EXPECT_NE(output().find("ok open files: the limit is 65536"), std::string::npos);
  EXPECT_NE(output().find("ok open files: no limit\n"), std::string::npos);
}

TEST_F(DoctorTest, a_report_counts_and_is_plain_text_without_a_terminal) {
  report.ok("disk", "much");
  report.warn("redis", "none", "start it");
  report.fail("node", "gone\x1b[2J", "p2p_admin coordinator");
  const Terminal pipe(Terminal::Info{});
  EXPECT_EQ(report.text(pipe),
            "ok    disk           much\n"
            "warn  redis          none\n"
            "                     -> start it\n"
            "FAIL  node           gone\\u001b[2J\n"
            "                     -> p2p_admin coordinator\n"
            "1 ok, 1 warning, 1 failure\n");
  EXPECT_EQ(report.value()["checks"][2]["level"].as_string(), "fail");
  EXPECT_EQ(report.value()["failures"].as_int(), 1);
}

}  // namespace
}  // namespace p2p
