#include <gmock/gmock.h>

#include "launcher/unit_command.hpp"

namespace p2p::launcher {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsSupersetOf;
using ::testing::Not;

TEST(Launcher, ReadsEachKindOfRequest) {
  EXPECT_EQ(parse_request("start 8001 my-shop 4294967295 256 50 512\n"),
            (Request{Verb::start, 8001, "my-shop", 4294967295, 256, 50, 512}));
  EXPECT_EQ(parse_request("stop 8001 shop 7\n"), (Request{Verb::stop, 8001, "shop", 7}));
  EXPECT_EQ(parse_request("show 8001 shop 7\n"), (Request{Verb::show, 8001, "shop", 7}));
  EXPECT_EQ(parse_request("purge 8001 shop\n"), (Request{Verb::purge, 8001, "shop"}));
}

TEST(Launcher, AQuestionAboutDataNamesNoPath) {
  EXPECT_EQ(parse_request("data 8001 shop\n"), (Request{Verb::data, 8001, "shop"}));
  for (const char* line : {"data 8001 ../shop\n", "data 8001 shop /etc\n", "data 8001 shop 1\n"})
    EXPECT_FALSE(parse_request(line)) << line;
  for (const Answer& answer : {Answer{.has_data = true}, Answer{.is_disk_full = true},
                               Answer{.has_data = true, .is_disk_full = true}})
    EXPECT_EQ(parse_answer(encode_answer(answer)), answer);
}

TEST(Launcher, RefusesAnythingButANameAndIntegers) {
  for (const char* line : {"", "\n", "run 1 a 1\n", "purge 1 a", "purge 1 a 1\n", "purge 1 a\n\n",
                           "purge 65536 a\n", "stop 1 a\n", "stop 1 a -1\n", "stop 1 a 4294967296\n",
                           "start 1 a 1 1G 1 1\n", "start 1 a 1 1 1 1 User=root\n"})
    EXPECT_FALSE(parse_request(line)) << line;
  for (const std::string name : {"", "..", "/etc", "a*", "a@1", "a%i", "$A", "a:b", "a\"", "-a"})
    EXPECT_FALSE(parse_request("purge 1 " + name + '\n')) << name;
  EXPECT_TRUE(parse_request("purge 1 " + std::string(64, 'a') + '\n'));
  EXPECT_FALSE(parse_request("purge 1 " + std::string(65, 'a') + '\n'));
}

TEST(Launcher, AnAnswerIsOneLine) {
  for (const Answer& answer : {Answer{}, Answer{998, 812, "/system.slice/a\\x2db.slice/a.service"}})
    EXPECT_EQ(parse_answer(encode_answer(answer)), answer);
  EXPECT_EQ(parse_answer(encode_answer(std::unexpected("a\nb"))).error(), "a b");
  EXPECT_EQ(encode_answer(std::unexpected(std::string(5000, 'a'))).size(), max_line_bytes);
  for (const char* line : {"", "ok 1 2 /a", "no 1 2 /a\n"}) EXPECT_FALSE(parse_answer(line)) << line;
}

TEST(Launcher, VersionsShareAnAccountAndNodesDoNot) {
  const Names first = names_of({.port = 8001, .service = "shop", .slot = 1});
  const Names second = names_of({.port = 8001, .service = "shop", .slot = 2});
  // Machines keep these across upgrades.
  EXPECT_EQ(first.account, "p2ps-9588924a78dfe340");
  EXPECT_EQ(first.state_folder, "/var/lib/p2p_admin-services/shop@8001");
  EXPECT_EQ(second.account, first.account);
  EXPECT_NE(second.private_folder, first.private_folder);
  EXPECT_NE(names_of({.port = 8002, .service = "shop"}).account, first.account);
}

TEST(Launcher, SetsOnlyTheLimitsThatAreGiven) {
  EXPECT_THAT(unit_command({Verb::start, 1, "a", 1, 256, 150, 512}, {}),
              IsSupersetOf({"--property=MemoryMax=256M", "--property=MemorySwapMax=0",
                            "--property=CPUQuota=150%", "--property=TasksMax=512"}));
  EXPECT_THAT(unit_command({Verb::start, 1, "a"}, {}),
              Not(Contains(::testing::ContainsRegex("Max=|Quota="))));
}

TEST(Launcher, GivesAProgramItsTimeToStop) {
  const Outcome<Request> request = parse_request("keep 8001 shop 7 0 0 0 125\n");
  ASSERT_TRUE(request);
  EXPECT_THAT(unit_command(*request, {}), Contains("--property=TimeoutStopSec=125"));
  EXPECT_FALSE(parse_request("keep 8001 shop 7 0 0 0\n"));
}

TEST(Launcher, RecognizesOnlyItsOwnUnits) {
  EXPECT_EQ(parse_unit_name("p2p-admin-service-my-shop@8001-7.service"),
            (Request{Verb::end, 8001, "my-shop", 7}));
  for (const char* unit :
       {"", "p2p-admin@worker.service", "p2p-admin-service-@", "p2p-admin-service-a@1.service",
        "p2p-admin-service-a@1-7.service.d", "p2p-admin-service-*@1-7.service"})
    EXPECT_FALSE(parse_unit_name(unit)) << unit;
}

TEST(Launcher, ATaskHasTheAccountDataAndLimitsOfItsServiceInAUnitOfItsOwn) {
  const Outcome<Request> task = parse_request("start 8001 shop task-7 256 50 512\n");
  ASSERT_EQ(task, (Request{Verb::start, 8001, "shop", 7, 256, 50, 512, 0, true}));
  const Names names = names_of(*task), copy = names_of({.port = 8001, .service = "shop", .slot = 7});
  EXPECT_EQ(names.unit, "p2p-admin-service-shop@8001-task-7.service");
  EXPECT_NE(names.private_folder, copy.private_folder);
  EXPECT_NE(names.runner_socket, copy.runner_socket);
  EXPECT_EQ(names.state_folder, copy.state_folder);
  EXPECT_EQ(names.all_units, copy.all_units);
  EXPECT_THAT(unit_command(*task, {}), IsSupersetOf(std::vector<std::string>{
                                           "--property=User=" + copy.account, "--property=MemoryMax=256M",
                                           "--property=NoNewPrivileges=yes"}));
  EXPECT_FALSE(parse_unit_name(names.unit));  // or a restarted node would stop it
}

TEST(Launcher, TheSlotOfATaskIsANumberAndNoPath) {
  EXPECT_EQ(parse_request("stop 1 a task-7\n"), (Request{Verb::stop, 1, "a", 7, 0, 0, 0, 0, true}));
  for (const char* line : {"stop 1 a task-\n", "stop 1 a task\n", "stop 1 a task-07\n", "stop 1 a task--1\n",
                           "stop 1 a task-task-1\n", "stop 1 a task-../1\n", "stop 1 a task-*\n",
                           "stop 1 a task-4294967296\n", "start 1 a task-1 0 0 0 /bin/sh\n",
                           "start 1 a 1 task-1 0 0\n", "purge 1 a task-0\n", "data 1 a task-0\n"})
    EXPECT_FALSE(parse_request(line)) << line;
}

TEST(Launcher, LeavesOutWhatAnOldSystemdRefuses) {
  const Request request{Verb::start, 1, "a"};
  EXPECT_THAT(unit_command(request, {.systemd_version = 247}), Contains(HasSubstr("ProtectProc")));
  EXPECT_THAT(unit_command(request, {.systemd_version = 239}), Not(Contains(HasSubstr("ProtectProc"))));
}

}  // namespace
}  // namespace p2p::launcher
