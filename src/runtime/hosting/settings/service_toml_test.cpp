#include "hosting/settings/service_toml.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "hosting/settings/misplaced_settings.hpp"
#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

ServiceSettings read(std::string_view text) {
  auto settings = read_service_toml("mine", text);
  if (settings) return *std::move(settings);
  ADD_FAILURE() << settings.error().text();
  return {};
}

/// "line:column: message" for an invalid file.
std::string refused(std::string_view text) {
  const auto settings = read_service_toml("mine", text);
  if (settings) return "it is taken";
  const FailureReason& why = settings.error();
  EXPECT_EQ(why.step, "settings");
  EXPECT_EQ(why.file, "mine/service.toml");
  return std::to_string(why.line) + ':' + std::to_string(why.column) + ": " + why.message;
}

TEST(ServiceToml, an_empty_file_is_valid) {
  ServiceSettings settings = read("# nothing\n");
  EXPECT_EQ(settings.file, "mine/service.toml");
  EXPECT_EQ(settings.hash.size(), 64u);
  EXPECT_NE(settings.hash, read("").hash);
  settings.file = settings.hash = {};
  EXPECT_EQ(settings, ServiceSettings{});
}

TEST(ServiceToml, events_name_a_sender_or_a_known_change_and_a_method) {
  EXPECT_EQ(read("events = { 'shop.sold' = 'a', 'node:dead' = 'b' }").events.at("node:dead"), "b");
  for (const std::string name : {"shop.sold", "'node:died'", "'shop.*'", "'shop.'", "reset"})
    EXPECT_TRUE(refused("[events]\n" + name + " = 'a'").contains("events: expected \"SERVICE.NAME\""))
        << name;
  EXPECT_TRUE(refused("events = { 'shop.sold' = 'a/b' }").ends_with("expected the name of a method"));
  std::string many = "[events]\n";
  for (int i = 0; i < 101; ++i) many += "'shop." + std::to_string(i) + "' = 'a'\n";
  EXPECT_TRUE(refused(many).contains("at most 100 events"));
}

TEST(ServiceToml, exclusive_implies_a_separate_process_that_stops_first) {
  EXPECT_TRUE(read("exclusive = true").process.own_process);
  EXPECT_EQ(read("exclusive = true").reload, ReloadMode::stop_first);
  EXPECT_EQ(read("exclusive = true\nreload = 'manual'").reload, ReloadMode::manual);
  EXPECT_TRUE(refused("exclusive = true\nreload = 'overlap'").ends_with("remove `reload`"));
  EXPECT_TRUE(refused("exclusive = true\nisolation = 'in_process'").ends_with("remove `isolation`"));
  EXPECT_TRUE(refused("exclusive = true\nstart = 'manual'").ends_with("remove `start`"));
}

TEST(ServiceToml, every_key_is_read) {
  const ServiceSettings settings = read(R"(
enabled = false
entry = "main.cpp"
isolation = "in_process"
start = "auto"
reload = "stop-first"
role = "admin"
domain = "shop"
timeouts = { start = "90s", stop = 2.5 }
build = { flags = ["-O2"], include = ["third_party", "/usr/include"], link = ["-lsqlite3"] }
restart = { max_failures = 3, window = "5m", if_unhealthy_for = "2m" }
methods.buy = { timeout = 5, role = "admin", public = true, idempotent = true, broadcastable = false }
config = { interval = 10, hosts = ["10.0.0.1"], deep = { a = 1.5, b = true } }
[methods.list]
enabled = false
description = "All of it"
cache_ttl = "250ms"
cache_scope = "caller"
cache_tags = "stock"
max_concurrency = 4
max_body = 1024
secret = "password, key"
failed_if = "!sold"
)");
  EXPECT_FALSE(settings.enabled);
  EXPECT_EQ(settings.entry, "main.cpp");
  EXPECT_EQ(settings.reload, ReloadMode::stop_first);
  EXPECT_EQ(settings.role, Role::admin);
  EXPECT_EQ(settings.domain, "shop");
  EXPECT_EQ(settings.start, 90s);
  EXPECT_EQ(settings.stop, 2500ms);
  EXPECT_EQ(settings.build.flags, std::vector<std::string>{"-O2"});
  EXPECT_EQ(settings.build.include, (std::vector<std::string>{"third_party", "/usr/include"}));
  EXPECT_EQ(settings.build.link, std::vector<std::string>{"-lsqlite3"});
  EXPECT_EQ(settings.restart.max_failures, 3);
  EXPECT_EQ(settings.restart.window, 5min);
  EXPECT_EQ(settings.restart.if_unhealthy_for, 2min);
  const MethodOverride& buy = settings.methods.at("buy");
  EXPECT_EQ(buy.timeout_ns, 5'000'000'000);
  EXPECT_EQ(buy.role, Role::admin);
  EXPECT_EQ(buy.is_public, true);
  EXPECT_EQ(buy.idempotent, true);
  EXPECT_EQ(buy.broadcastable, false);
  EXPECT_FALSE(buy.enabled || buy.max_body);
  EXPECT_EQ(buy.line, 12);
  const MethodOverride& list = settings.methods.at("list");
  EXPECT_EQ(list.enabled, false);
  EXPECT_EQ(list.description, "All of it");
  EXPECT_EQ(list.cache_ttl_ns, 250'000'000);
  EXPECT_EQ(list.cache_scope, "caller");
  EXPECT_EQ(list.cache_tags, "stock");
  EXPECT_EQ(list.max_concurrency, 4);
  EXPECT_EQ(list.max_body, 1024);
  EXPECT_EQ(list.failed_if, "!sold");
  EXPECT_EQ(list.secrets, (std::vector<std::string>{"password", "key"}));
  EXPECT_EQ(json::dump(settings.config), R"({"interval":10,"hosts":["10.0.0.1"],"deep":{"a":1.5,"b":true}})");
}

TEST(ServiceToml, both_notations_of_a_table_are_accepted) {
  const ServiceSettings inline_tables = read("methods.x = { timeout = 1 }\nconfig = { a = 1 }\n");
  const ServiceSettings headers = read("[methods.x]\ntimeout = 1\n[config]\na = 1\n");
  EXPECT_EQ(inline_tables.methods.at("x").timeout_ns, headers.methods.at("x").timeout_ns);
  EXPECT_EQ(inline_tables.config, headers.config);
}

TEST(ServiceToml, an_unknown_key_is_reported_with_its_position_and_the_nearest_name) {
  EXPECT_EQ(refused("enabled = true\nrelaod = \"manual\"\n"),
            "2:1: unknown key relaod; did you mean reload?");
  EXPECT_EQ(refused("methods.x = { timout = 5 }"),
            "1:15: unknown key methods.x.timout; did you mean methods.x.timeout?");
  EXPECT_EQ(refused("[timeouts]\nquickly = 1"), "2:1: unknown key timeouts.quickly; known: start, stop");
  EXPECT_EQ(refused("[build]\nflag = []"), "2:1: unknown key build.flag; did you mean build.flags?");
}

TEST(ServiceToml, of_several_errors_the_first_in_the_file_is_reported) {
  EXPECT_EQ(refused("role = \"adm\"\n[methods.x]\nrole = 1\n[config]\n").substr(0, 4), "1:8:");
}

TEST(ServiceToml, an_invalid_value_is_reported_with_what_is_expected) {
  EXPECT_EQ(refused("enabled = 1"), "1:11: enabled: expected true or false, got 1");
  EXPECT_EQ(refused("role = \"admn\""),
            "1:8: role: expected one of \"viewer\", \"operator\", \"admin\", got \"admn\"; did you mean "
            "\"admin\"?");
  EXPECT_EQ(refused("timeouts = 3"), "1:12: timeouts: expected a table, got 3");
  EXPECT_EQ(refused("timeouts.start = \"soon\""),
            "1:18: timeouts.start: expected a time from 1ms to 1h (\"250ms\", \"30s\", or a number of "
            "seconds), got \"soon\"");
  EXPECT_EQ(refused("methods.x = { timeout = 601 }").substr(0, 62),
            "1:25: methods.x.timeout: expected a time from 1ms to 10m (\"250");
  EXPECT_EQ(refused("health.interval = 0\nrestart.if_unhealthy_for = 60"),
            "2:9: restart.if_unhealthy_for: needs periodic checks; remove it, or raise health.interval");
  EXPECT_EQ(refused("restart.max_failures = 0"),
            "1:24: restart.max_failures: expected a whole number from 1 to 1000, got 0");
  EXPECT_EQ(refused("entry = \"\"").substr(0, 42), "1:9: entry: expected a string of 1 to 1024");
  EXPECT_EQ(
      refused("methods.x.failed_if = \"a > 3\""),
      "1:23: methods.x.failed_if: expected the name of a member of the result, optionally prefixed with !");
  EXPECT_EQ(refused("methods.x.failed_if = \"\""), "it is taken") << "no result means failure";
  EXPECT_EQ(refused("methods = 1"), "1:11: methods: expected a table, got 1");
  EXPECT_EQ(refused("methods.x = 1"), "1:13: methods.x: expected a table, got 1");
  EXPECT_EQ(refused("config = []"), "1:10: config: expected a table, got an array");
  EXPECT_EQ(refused("config = { day = 2024-01-01 }"),
            "1:18: config.day is a date or time; write it as a string, in quotes");
}

TEST(ServiceToml, a_syntax_error_is_reported_with_its_position) {
  EXPECT_EQ(refused("enabled = true\nenabled =\n").substr(0, 2), "2:");
  EXPECT_NE(refused("a = 1\na = 2").find("cannot redefine"), std::string::npos);
  EXPECT_EQ(refused("x = \"\xff\"").substr(0, 2), "1:");
}

TEST(ServiceToml, properties_of_the_code_cannot_be_overridden) {
  for (const char* key : {"threadsafe", "stream"})
    EXPECT_NE(refused("methods.x = { " + std::string(key) + " = true }").find("depends on the code"),
              std::string::npos);
}

TEST(ServiceToml, command_limits_and_variables_of_a_separate_process_are_read) {
  const auto settings = read_service_toml("a", R"(isolation = "process"
start = "manual"
command = ["node", "host.js"]
python = "python3.12"
env = ["DB_URL", "HTTP_PROXY"]
limits = { memory_mib = 64, cpu_percent = 50, processes = 2, open_files = 32, in_flight = 8, hang_timeout = "5s" }
)");
  ASSERT_TRUE(settings) << settings.error().text();
  const ProcessSettings& process = settings->process;
  EXPECT_TRUE(process.own_process && process.manual);
  EXPECT_EQ(process.command, (std::vector<std::string>{"node", "host.js"}));
  EXPECT_EQ(process.python, "python3.12");
  EXPECT_EQ(process.env, (std::vector<std::string>{"DB_URL", "HTTP_PROXY"}));
  EXPECT_EQ(process.limits, (ProcessSettings::Limits{64, 50, 2, ProcessSettings::Limits().tasks, 32, 8,
                                                     std::chrono::seconds(5)}));
  EXPECT_EQ(refused("limits = { memory_mb = 5 }"),
            "1:12: unknown key limits.memory_mb; did you mean limits.memory_mib?");
  EXPECT_EQ(refused("env = [\"JWT_SECRET_KEY\"]"),
            "1:7: env: JWT_SECRET_KEY is reserved for the node and cannot be passed to a service");
  EXPECT_EQ(refused("env = [\"A=1\"]"), "1:7: env: \"A=1\" is not a valid variable name");
}

TEST(ServiceToml, build_flags_cannot_name_files_or_change_the_output) {
  EXPECT_NE(refused("build.flags = [\"main.cpp\"]").find("is not an option"), std::string::npos);
  EXPECT_NE(refused("build.flags = [\"@file\"]").find("is not an option"), std::string::npos);
  for (const char* flag : {"-o", "-o/tmp/x", "-c", "-MF", "-MD", "--output=x"})
    EXPECT_NE(
        refused("build.flags = [\"" + std::string(flag) + "\"]").find("changes the compiler's output file"),
        std::string::npos)
        << flag;
  for (const char* flags :
       {"-Wl,-o,/x", "-Wl,-s,-o/x", "-Wl,--output=/x", "-Wl,--outp,/x", "-Wl,@file", "-Xlinker\", \"-o"})
    EXPECT_NE(
        refused("build.link = [\"" + std::string(flags) + "\"]").find("changes the compiler's output file"),
        std::string::npos)
        << flags;
  EXPECT_EQ(refused("build.link = [\"-Wl,--orphan-handling=warn,-O1\", \"-Xlinker\", \"--as-needed\"]"),
            "it is taken");
  EXPECT_NE(refused("build.link = [\"x.a\"]").find("is not an option"), std::string::npos);
  EXPECT_NE(refused("build.include = [\"../other\"]").find("is outside the service's folder"),
            std::string::npos);
  EXPECT_NE(refused("build.include = [\"/never/there\"]").find("the folder does not exist: /never/there"),
            std::string::npos);
  EXPECT_NE(refused("build.flags = [\"-DX=\\n\"]").find("control characters"), std::string::npos);
  EXPECT_NE(refused("build.flags = \"-O2\"").find("expected a list of strings"), std::string::npos);
}

TEST(ServiceToml, an_include_folder_writable_by_others_is_refused) {
  const TempFolder folder;
  const std::string open = folder.path("open");
  std::filesystem::create_directory(open);
  std::filesystem::permissions(open, std::filesystem::perms::all);
  EXPECT_NE(refused("build.include = [\"" + open + "\"]").find("chmod go-w"), std::string::npos);
}

TEST(ServiceToml, size_depth_and_number_are_bounded) {
  EXPECT_NE(refused(std::string(service_toml_limit + 1, '#')).find("65536 bytes"), std::string::npos);
  std::string deep = "config = { a";
  for (int i = 0; i < 5000; ++i) deep += ".a";
  EXPECT_NE(refused(deep + " = 1 }").find("too many dots"), std::string::npos);
  std::string nested = "[config";
  for (int i = 0; i < 40; ++i) nested += ".a";
  EXPECT_NE(refused(nested + "]\nb = 1").find("nested more than 32 deep"), std::string::npos);
  std::string many = "build.flags = [";
  for (int i = 0; i < 65; ++i) many += "\"-O2\",";
  EXPECT_NE(refused(many + "]").find("at most 64 items"), std::string::npos);
}

TEST(ServiceToml, an_account_that_is_requested_below_config_causes_a_warning) {
  ServiceSettings settings;
  settings.config.set("isolation", "serializable");
  EXPECT_TRUE(misplaced_settings(settings).empty());
  settings.config.set("isolation", "account");
  EXPECT_EQ(misplaced_settings(settings).size(), 1U);
}

}  // namespace
}  // namespace p2p
