#include "cli/settings/config_reader.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "cli/settings/config_sources.hpp"
#include "config/config_text.hpp"
#include "config/live_config.hpp"

namespace p2p {
namespace {

constexpr const char* strong = "0123456789abcdefghijklmnopqrstuvwxyz";
constexpr const char* other = "zyxwvutsrqponmlkjihgfedcba9876543210";

class ConfigReaderTest : public testing::Test {
 protected:
  ConfigReaderTest() {
    std::string name = testing::TempDir() + "config-XXXXXX";
    folder_ = ::mkdtemp(name.data());
  }
  ~ConfigReaderTest() override { std::filesystem::remove_all(folder_); }

  std::string put(const std::string& name, const std::string& text, mode_t mode = 0600) {
    const std::string path = folder_ + '/' + name;
    std::ofstream(path) << text;
    ::chmod(path.c_str(), mode);
    return path;
  }

  /// The lines of the error; empty when there is none.
  std::vector<std::string> mistakes(const Result<Config>& config) {
    return config ? std::vector<std::string>{} : config_errors(config.error());
  }
  std::vector<std::string> in_toml(const std::string& text) {
    ConfigReader reader({});
    reader.merge_toml(text, "c.toml");
    return mistakes(reader.finish());
  }

  std::string origin(const Config& config, std::string_view key) {
    return std::string(origin_of(config, *find_config_key(key)));
  }

  std::string folder_;
};

using Lines = std::vector<std::string>;

TEST_F(ConfigReaderTest,
       flags_override_variables_variables_override_files_and_the_named_file_the_system_file) {
  const std::string below = put(
      "a.toml", "[http]\nmax_body = 1024\nper_ip = 1\n[call]\nmax_in_flight = 1\n[log]\nlevel = \"warn\"");
  const std::string above =
      put("b.toml", "[http]\nper_ip = 2\n[call]\nmax_in_flight = 2\n[log]\nlevel = \"error\"");
  ConfigSources sources;
  sources.files = {{below}, {above, true}};
  sources.environment.set("P2P_CALL_MAX_IN_FLIGHT", "3").set("P2P_LOG_LEVEL", "info");
  sources.flags = {{"log.level", "--verbose", {"debug"}}};
  const Result<Config> config = sources.read();
  ASSERT_TRUE(config) << config.error().message();
  EXPECT_EQ(config->http.body, 1024U);
  EXPECT_EQ(config->http.connections_per_ip, 2U);
  EXPECT_EQ(config->max_in_flight, 3U);
  EXPECT_EQ(config->log_level, LogLevel::debug);
  EXPECT_EQ(origin(*config, "http.max_body"), below + ":2");
  EXPECT_EQ(origin(*config, "http.per_ip"), above + ":2");
  EXPECT_EQ(origin(*config, "call.max_in_flight"), "env P2P_CALL_MAX_IN_FLIGHT");
  EXPECT_EQ(origin(*config, "log.level"), "flag --verbose");
  EXPECT_EQ(origin(*config, "node.port"), "default");
}

TEST_F(ConfigReaderTest, reading_again_sees_a_changed_file) {
  ConfigSources sources;
  sources.files = {{put("a.toml", "[http]\nper_ip = 1")}};
  EXPECT_EQ(sources.read()->http.connections_per_ip, 1U);
  put("a.toml", "[http]\nper_ip = 2");
  EXPECT_EQ(sources.read()->http.connections_per_ip, 2U);
}

TEST_F(ConfigReaderTest, every_error_in_a_file_is_reported_with_its_position) {
  EXPECT_EQ(
      in_toml("port = 1\n"
              "[http]\nmax_bodi = 1\nmax_body = \"99MiB\"\n"
              "[broadcast]\nin_flight = 3\n"
              "[nothing]\n"
              "[log]\nlevel = 1979-05-27\n"
              "[node]\nport = \"8001\"\n"),
      (Lines{"c.toml:1:1: unknown key 'port'; did you mean 'node.port'?",
             "c.toml:3:1: unknown key 'http.max_bodi'; did you mean 'http.max_body'?",
             "c.toml:4:12: http.max_body = \"99MiB\" must be a size from 1KiB to 16MiB",
             "c.toml:6:1: broadcast.in_flight is not supported in this version; remove it",
             "c.toml:7:2: unknown section 'nothing'",
             "c.toml:9:9: log.level is a date or time; it must be one of trace, debug, info, warn, error",
             "c.toml:11:8: node.port = \"8001\" must be a whole number from 0 to 65535"}));
}

TEST_F(ConfigReaderTest, a_syntax_error_is_reported_with_its_position) {
  EXPECT_EQ(in_toml("[http]\nmax_body = = 1"),
            (Lines{"c.toml:2:12: expected a value here; strings need quotes"}));
  EXPECT_EQ(in_toml("http = 3"), (Lines{"c.toml:1:1: 'http' is a section: write [http]"}));
  EXPECT_EQ(in_toml("[[http]]\nper_ip = 1"), (Lines{"c.toml:1:3: 'http' is a section: write [http]"}));
}

TEST_F(ConfigReaderTest, at_most_twenty_errors_are_listed_and_the_rest_counted) {
  std::string text;
  for (int i = 0; i < 50; ++i) text += "x" + std::to_string(i) + " = 1\n";
  const Lines lines = in_toml(text);
  ASSERT_EQ(lines.size(), 21U);
  EXPECT_EQ(lines.back(), "and 30 more: correct the errors above to see the rest");
}

TEST_F(ConfigReaderTest, a_named_file_must_be_there_and_the_systems_need_not) {
  ConfigReader reader({});
  reader.merge_file(folder_ + "/none", false);
  reader.merge_file(folder_ + "/named", true);
  EXPECT_EQ(mistakes(reader.finish()), (Lines{folder_ + "/named: the file does not exist"}));
}

TEST_F(ConfigReaderTest, a_file_writable_by_others_is_refused) {
  ConfigReader reader({});
  const std::string path = put("a.toml", "", 0664);
  reader.merge_file(path, true);
  reader.merge_file(folder_, true);
  EXPECT_EQ(mistakes(reader.finish()), (Lines{path + ": other users can change it; run: chmod go-w " + path,
                                              folder_ + ": is not a regular file"}));
}

TEST_F(ConfigReaderTest, a_password_in_a_world_readable_file_is_an_error) {
  const std::string text = "[cache]\nredis_url = \"redis://u:geheim@h\"", path = put("a.toml", text, 0644);
  ConfigReader open({}), closed({});
  open.merge_file(path, true);
  const Lines lines = mistakes(open.finish());
  ASSERT_EQ(lines.size(), 1U);
  EXPECT_NE(lines[0].find("run: chmod o-r " + path), std::string::npos) << lines[0];
  EXPECT_EQ(lines[0].find("geheim"), std::string::npos);
  put("a.toml", text, 0640);
  closed.merge_file(path, true);
  EXPECT_EQ(closed.finish()->cache.redis_url, "redis://u:geheim@h");
  put("a.toml", text, 0444);
  ConfigReader mounted({});
  mounted.merge_file(path, true);
  EXPECT_EQ(mounted.finish()->warnings,
            (Lines{path + ": cache.redis_url contains a password and every user can read the file; restrict "
                          "the file's mode, or put the URL into a private file and set REDIS_URL_FILE"}));
}

TEST_F(ConfigReaderTest, an_invalid_variable_or_flag_is_quoted) {
  ConfigReader reader({});
  reader.merge_environment(Environment().set("P2P_NODE_PORT", "abc").set("REDIS_URL", "geheim@nowhere"));
  const FlagSetting flags[] = {{"node.port", "--port", {"abc"}},
                               {"cache.redis_url", "--redis-url", {"geheim"}}};
  reader.merge_flags(flags);
  const Lines lines = mistakes(reader.finish());
  ASSERT_EQ(lines.size(), 4U);
  EXPECT_EQ(lines[0], "P2P_NODE_PORT=abc: must be a whole number from 0 to 65535");
  EXPECT_TRUE(lines[1].starts_with("REDIS_URL: must be redis://")) << lines[1];
  EXPECT_EQ(lines[2], "--port abc: must be a whole number from 0 to 65535");
  EXPECT_TRUE(lines[3].starts_with("--redis-url: must be redis://")) << lines[3];
}

TEST_F(ConfigReaderTest, a_tilde_in_any_source_is_the_home_folder) {
  ConfigSources sources;
  sources.files = {{put("a.toml", "[services]\ndir = \"~/services\"\n[log]\nfile = \"~/p2p.log\"")}};
  sources.environment.set("P2P_STATE_DIR", "~/state").set("HOME", "/home/ann");
  sources.flags = {{"audit.file", "--audit", {"~/audit"}}};
  const Result<Config> config = sources.read();
  ASSERT_TRUE(config) << config.error().message();
  EXPECT_EQ(config->state_dir, "/home/ann/state");
  EXPECT_EQ(config->services_dir, "/home/ann/services");
  EXPECT_EQ(config->log_file, "/home/ann/p2p.log");
  EXPECT_EQ(config->audit_file, "/home/ann/audit");
  EXPECT_EQ(
      in_toml("[node]\nstate_dir = \"$HOME/p2p\""),
      (Lines{"c.toml:2:13: node.state_dir = \"$HOME/p2p\" must not contain a variable, which only a shell "
             "expands; write the full path"}));
}

TEST_F(ConfigReaderTest, the_end_of_a_windows_line_is_no_part_of_a_variable) {
  ConfigReader reader({});
  reader.merge_environment(
      Environment().set("P2P_NODE_PORT", "8011\r").set("P2P_NODE_ID", "web-1\r").set("P2P_LOG_LEVEL", "\r"));
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config) << config.error().message();
  EXPECT_EQ(config->port, 8011);
  EXPECT_EQ(config->node_id, "web-1");
}

TEST_F(ConfigReaderTest, quotes_around_a_variable_are_no_part_of_any_setting) {
  std::string bare, quoted;
  for (const char* quote : {"", "\"", "'"}) {
    const auto in_quotes = [quote](const std::string& text) { return quote + text + quote; };
    Environment environment;
    environment.set("P2P_SYSTEM_SERVICES_ALLOW", in_quotes("nginx,redis"))
        .set("P2P_NODE_TAGS", in_quotes("zone=a,disk=ssd"))
        .set("P2P_NODE_PORT", in_quotes("8011"))
        .set("P2P_NODE_STATE_DIR", in_quotes("/srv/p2p"))
        .set("REDIS_URL", in_quotes("redis://h"))
        .set("P2P_CALL_TIMEOUT", in_quotes("5s"))
        .set("JWT_SECRET_KEY_FILE", in_quotes(put("secret", strong)));
    ConfigReader reader({});
    reader.merge_environment(environment);
    reader.merge_secrets(environment);
    const Result<Config> config = reader.finish();
    ASSERT_TRUE(config) << config.error().message();
    EXPECT_EQ(config->warnings, Lines());
    std::string& shown = *quote == '\0' ? bare : quoted;
    shown.clear();
    for (const ConfigKey& key : config_keys()) shown += config_value_text(key, *config) + '\n';
    if (&shown == &quoted) EXPECT_EQ(quoted, bare);
  }
}

TEST_F(ConfigReaderTest, a_lone_quote_and_the_quotes_of_a_secret_stay_and_are_reported) {
  const std::string secret = '"' + std::string(strong) + '"';
  Environment environment;
  environment.set("P2P_SYSTEM_SERVICES_ALLOW", "\"nginx").set("JWT_SECRET_KEY", secret);
  ConfigReader reader({});
  reader.merge_environment(environment);
  reader.merge_secrets(environment);
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config) << config.error().message();
  EXPECT_EQ(config->jwt_secret->reveal(), secret);
  ASSERT_EQ(config->warnings.size(), 2U);
  EXPECT_EQ(config->warnings[0],
            "P2P_SYSTEM_SERVICES_ALLOW=\"nginx: an unmatched quote is part of the value; remove it");
  EXPECT_TRUE(config->warnings[1].starts_with("JWT_SECRET_KEY: the secret begins or ends with a quote"));
}

TEST_F(ConfigReaderTest, what_was_hardly_meant_as_part_of_a_variable_is_named) {
  ConfigReader valid({}), invalid({});
  valid.merge_environment(Environment()
                              .set("P2P_SYSTEM_SERVICES_ALLOW", "“nginx”")
                              .set("P2P_NODE_TAGS", "zone=a;disk=ssd")
                              .set("P2P_LOG_FILE", "/srv/log # for us"));
  const Lines warnings = valid.finish()->warnings;
  const auto are_named = [&](const char* odd) {
    return std::ranges::count_if(warnings, [odd](const std::string& line) { return line.contains(odd); }) ==
           1;
  };
  EXPECT_EQ(warnings.size(), 3U);
  for (const char* odd : {"typographic quotes", "separate the entries with commas", "the trailing comment"})
    EXPECT_TRUE(are_named(odd)) << odd;
  invalid.merge_environment(Environment().set("P2P_NODE_PORT", "8001 # ours"));
  EXPECT_EQ(mistakes(invalid.finish()),
            (Lines{"P2P_NODE_PORT=8001 # ours: must be a whole number from 0 to 65535; the trailing comment "
                   "is part of the value; move it to its own line"}));
}

TEST_F(ConfigReaderTest, a_byte_order_mark_is_no_part_of_a_secret_and_its_old_tokens_stay_valid) {
  const std::string marked = "\xEF\xBB\xBF" + std::string(strong);
  ConfigReader reader({}), wide({}), quoted({});
  reader.merge_secrets(Environment().set("JWT_SECRET_KEY_FILE", put("marked", marked + "\r\n")));
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config) << config.error().message();
  EXPECT_EQ(config->jwt_secret->reveal(), strong);
  EXPECT_EQ(config->jwt_previous->reveal(), marked);
  std::string utf16 = "\xFF\xFE";
  for (const char c : std::string(strong)) utf16 += {c, '\0'};
  const std::string path = put("utf16", utf16);
  wide.merge_secrets(Environment().set("JWT_SECRET_KEY_FILE", path));
  EXPECT_EQ(mistakes(wide.finish()),
            (Lines{"JWT_SECRET_KEY_FILE: " + path + ": is UTF-16 text; save it as UTF-8"}));
  quoted.merge_secrets(Environment().set("JWT_SECRET_KEY", '"' + std::string(strong) + '"'));
  EXPECT_EQ(quoted.finish()->warnings.size(), 1U);
}

TEST_F(ConfigReaderTest, only_invalid_flags_are_usage_errors) {
  const FlagSetting flags[] = {{"node.port", "--port", {"abc"}}};
  ConfigReader one({}), two({});
  one.merge_flags(flags);
  EXPECT_EQ(one.finish().error().detail()["usage"], Value(true));
  two.merge_flags(flags);
  two.merge_environment(Environment().set("P2P_NODE_PORT", "abc"));
  EXPECT_EQ(two.finish().error().detail()["usage"], Value(false));
}

TEST_F(ConfigReaderTest, legacy_variables_come_first_and_an_empty_one_counts_only_for_redis) {
  ConfigReader reader({});
  reader.merge_environment(Environment()
                               .set("SERVICES_DIR", "/seed")
                               .set("P2P_SERVICES_DIR", "/ours")
                               .set("P2P_STATE_DIR", "/state")
                               .set("P2P_NODE_ADDRESS", "")
                               .set("REDIS_URL", ""));
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config);
  EXPECT_EQ(config->services_dir, "/seed");
  EXPECT_EQ(origin(*config, "services.dir"), "env SERVICES_DIR");
  EXPECT_EQ(config->state_dir, "/state");
  EXPECT_EQ(config->address, "127.0.0.1");
  EXPECT_EQ(config->cache.redis_url, "");
}

TEST_F(ConfigReaderTest, a_variable_that_resembles_a_setting_gives_a_warning) {
  ConfigReader reader({});
  reader.merge_environment(Environment()
                               .set("P2P_LOG_LEVL", "debug")
                               .set("P2P_NODE_KUBERNETES", "10.0.0.1")
                               .set("P2P_COORD", "127.0.0.1:1")
                               .set("P2P_ADMIN", "/x")
                               .set("P2P_CONFIG", "/x"));
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config);
  EXPECT_EQ(config->warnings,
            (Lines{"P2P_LOG_LEVL is not a setting and has no effect; did you mean P2P_LOG_LEVEL?",
                   "P2P_NODE_KUBERNETES is not a setting and has no effect"}));
  ConfigReader reserved({});
  reserved.merge_environment(Environment().set("P2P_BROADCAST_IN_FLIGHT", "5"));
  EXPECT_EQ(
      mistakes(reserved.finish()),
      (Lines{"P2P_BROADCAST_IN_FLIGHT: broadcast.in_flight is not supported in this version; remove it"}));
}

TEST_F(ConfigReaderTest, the_address_of_a_kubernetes_service_is_no_port) {
  ConfigReader reader({});
  reader.merge_environment(Environment()
                               .set("P2P_NODE_PORT", "tcp://10.0.0.1:8001")
                               .set("P2P_NODE_SERVICE_HOST", "10.0.0.1")
                               .set("P2P_NODE_SERVICE_PORT", "8001")
                               .set("P2P_NODE_PORT_8001_TCP", "tcp://10.0.0.1:8001")
                               .set("P2P_NODE_PORT_8001_TCP_ADDR", "10.0.0.1"));
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config) << config.error().message();
  EXPECT_FALSE(config->port);
  EXPECT_EQ(config->warnings, (Lines{"P2P_NODE_PORT=tcp://10.0.0.1:8001 is the address of a Kubernetes "
                                     "service, not a setting, and has no "
                                     "effect; set enableServiceLinks: false in the pod"}));
}

TEST_F(ConfigReaderTest, the_secret_comes_from_the_first_place_that_has_one) {
  put("jwt_secret", "credential-" + std::string(strong) + '\n');
  const std::string settings = put("settings", "settings-" + std::string(strong));
  Environment environment;
  const auto secret = [&] {
    ConfigReader reader({});
    reader.merge_toml("[auth]\nsecret_file = \"" + settings + "\"", "c.toml");
    reader.merge_secrets(environment);
    Result<Config> config = reader.finish();
    EXPECT_TRUE(config) << config.error().message();
    return std::string(config->jwt_secret->reveal()) + " from " + origin(*config, "auth.secret_file");
  };
  EXPECT_EQ(secret(), "settings-" + std::string(strong) + " from c.toml:2");
  environment.set("CREDENTIALS_DIRECTORY", folder_);
  EXPECT_EQ(secret(), "credential-" + std::string(strong) + " from env CREDENTIALS_DIRECTORY (" + folder_ +
                          "/jwt_secret)");
  const std::string file = put("file", "file-" + std::string(strong) + "\r\n");
  environment.set("JWT_SECRET_KEY_FILE", file);
  EXPECT_EQ(secret(), "file-" + std::string(strong) + " from env JWT_SECRET_KEY_FILE (" + file + ')');
  environment.set("JWT_SECRET_KEY", strong);
  EXPECT_EQ(secret(), std::string(strong) + " from env JWT_SECRET_KEY");
}

TEST_F(ConfigReaderTest, without_any_place_there_is_no_secret) {
  ConfigReader reader({});
  reader.merge_secrets(Environment().set("CREDENTIALS_DIRECTORY", folder_));
  EXPECT_FALSE(reader.finish()->jwt_secret);
}

TEST_F(ConfigReaderTest, a_secret_that_others_may_read_or_that_is_weak_is_refused_and_not_shown) {
  const std::string open = put("open", strong, 0644), weak = put("weak", "geheim");
  const auto refused = [&](const std::string& path) {
    ConfigReader reader({});
    reader.merge_secrets(Environment().set("JWT_SECRET_KEY_FILE", path));
    const Lines lines = mistakes(reader.finish());
    return lines.empty() ? std::string() : lines.front();
  };
  EXPECT_EQ(refused(open),
            "JWT_SECRET_KEY_FILE: " + open + ": every user can read this secret; run: chmod 600 " + open);
  EXPECT_TRUE(refused(weak).starts_with(weak + ": the secret has 6 bytes, it needs at least 32"))
      << refused(weak);
  EXPECT_EQ(refused(weak).find("geheim"), std::string::npos);
  EXPECT_EQ(refused(folder_ + "/none"), "JWT_SECRET_KEY_FILE: " + folder_ + "/none: the file does not exist");
}

TEST_F(ConfigReaderTest, a_secret_that_docker_or_kubernetes_mounts_is_used_with_a_warning) {
  std::filesystem::create_directory(folder_ + "/..data");
  put("..data/key", std::string(strong) + '\n', 0444);
  std::filesystem::create_symlink("..data/key", folder_ + "/key");
  ConfigReader reader({});
  reader.merge_secrets(Environment().set("JWT_SECRET_KEY_FILE", folder_ + "/key"));
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config) << config.error().message();
  EXPECT_EQ(config->jwt_secret->reveal(), strong);
  EXPECT_EQ(config->warnings, (Lines{folder_ + "/key: every user can read this secret"}));
}

TEST_F(ConfigReaderTest, the_previous_secret_still_verifies_tokens) {
  ConfigReader reader({}), alone({});
  reader.merge_secrets(Environment().set("JWT_SECRET_KEY", strong).set("JWT_SECRET_KEY_PREVIOUS", other));
  EXPECT_EQ(reader.finish()->jwt_previous->reveal(), other);
  alone.merge_secrets(Environment().set("JWT_SECRET_KEY_PREVIOUS", other));
  EXPECT_EQ(mistakes(alone.finish()),
            (Lines{"JWT_SECRET_KEY_PREVIOUS: has no effect without JWT_SECRET_KEY: set both"}));
}

TEST_F(ConfigReaderTest, a_redis_url_can_be_read_from_a_file) {
  const std::string file = put("url", "redis://u:geheim@h\n");
  ConfigReader reader({}), both({});
  reader.merge_environment(Environment().set("REDIS_URL_FILE", file));
  const Result<Config> config = reader.finish();
  ASSERT_TRUE(config);
  EXPECT_EQ(config->cache.redis_url, "redis://u:geheim@h");
  EXPECT_EQ(origin(*config, "cache.redis_url"), "env REDIS_URL_FILE (" + file + ')');
  both.merge_environment(Environment().set("REDIS_URL_FILE", file).set("REDIS_URL", "redis://plain"));
  EXPECT_EQ(both.finish()->cache.redis_url, "redis://plain");
}

TEST_F(ConfigReaderTest, a_file_over_the_maximum_size_is_not_read) {
  ConfigReader reader({});
  const std::string path = put("a.toml", std::string(ConfigReader::file_bytes + 1, '#'));
  reader.merge_file(path, true);
  EXPECT_EQ(mistakes(reader.finish()), (Lines{path + ": is over 1048576 bytes: too large"}));
}

TEST(NodeEnvironment, secrets_are_removed_from_the_environment_of_the_process) {
  ::setenv("JWT_SECRET_KEY", strong, 1);
  ::setenv("P2P_NODE_PORT", "9001", 1);
  const Environment taken = Environment::capture();
  EXPECT_EQ(taken.get("JWT_SECRET_KEY"), strong);
  EXPECT_EQ(taken.get("P2P_NODE_PORT"), "9001");
  EXPECT_EQ(::getenv("JWT_SECRET_KEY"), nullptr);
  EXPECT_NE(::getenv("P2P_NODE_PORT"), nullptr);
  ::unsetenv("P2P_NODE_PORT");
}

TEST(NodeEnvironment, the_state_directory_follows_the_xdg_variables) {
  EXPECT_EQ(default_state_dir(Environment().set("HOME", "/h").set("XDG_STATE_HOME", "/x")), "/x/p2p_admin");
  EXPECT_EQ(default_state_dir(Environment().set("HOME", "/h")), "/h/.local/state/p2p_admin");
  EXPECT_EQ(default_state_dir(Environment()), "/var/lib/p2p_admin");
}

}  // namespace
}  // namespace p2p
