#include "config/config_keys.hpp"

#include <set>

#include <gtest/gtest.h>

#include "base/text/toml.hpp"
#include "config/config_text.hpp"

namespace p2p {
namespace {

const ConfigKey& key(std::string_view name) {
  const ConfigKey* found = find_config_key(name);
  EXPECT_NE(found, nullptr) << name;
  return found == nullptr ? config_keys().front() : *found;
}

/// The error for a value; empty when it is valid.
std::string refusal(std::string_view name, const Value& value) {
  Config config;
  const Result<void> read = key(name).read(key(name), config, value);
  return read ? "" : read.error().message();
}

std::string text_refusal(std::string_view name, std::string_view text) {
  const Result<Value> value = value_of_text(key(name), text);
  return value ? refusal(name, *value) : value.error().message();
}

TEST(ConfigKeys, each_key_is_unique_and_fully_described) {
  std::set<std::string> names, variables;
  for (const ConfigKey& key : config_keys()) {
    EXPECT_TRUE(names.insert(std::string(key.name)).second) << key.name;
    EXPECT_TRUE(variables.insert(config_env(key.name)).second) << key.name;
    EXPECT_FALSE(key.effect.empty()) << key.name;
    EXPECT_FALSE(key.effect.ends_with('.')) << key.name << ": the full stop is added where it is shown";
    EXPECT_FALSE(expected_text(key).empty()) << key.name;
    EXPECT_NE(key.read, nullptr);
    EXPECT_NE(key.get, nullptr);
    EXPECT_NE(key.is_equal, nullptr);
    EXPECT_NE(key.move, nullptr);
    EXPECT_TRUE(reserved_config_key(key.name).empty()) << key.name << " cannot be refused and exist";
  }
}

TEST(ConfigKeys, keys_of_a_section_stand_together) {
  std::set<std::string_view> seen;
  std::string_view section;
  for (const ConfigKey& key : config_keys()) {
    if (key.section() == section) continue;
    section = key.section();
    EXPECT_TRUE(seen.insert(section).second) << section << " begins twice";
  }
}

TEST(ConfigKeys, every_default_is_a_valid_value) {
  for (const ConfigKey& key : config_keys()) {
    Config config;
    const Value value = key.get(config);
    if (value.is_null() || key.name == "node.state_dir") {
      EXPECT_FALSE(key.default_text.empty()) << key.name << " has no default to show";
      continue;
    }
    const Result<void> read = key.read(key, config, value);
    EXPECT_TRUE(read) << key.name << ' ' << read.error().message();
    EXPECT_TRUE(key.is_equal(config, Config{})) << key.name;
  }
}

TEST(ConfigKeys, variables_are_named_by_section_and_key) {
  EXPECT_EQ(config_env("node.port"), "P2P_NODE_PORT");
  EXPECT_EQ(config_env("http.max_body"), "P2P_HTTP_MAX_BODY");
  EXPECT_EQ(key("cache.redis_url").legacy_env, "REDIS_URL");
  EXPECT_EQ(key("services.dir").legacy_env, "SERVICES_DIR");
  EXPECT_EQ(key("node.state_dir").legacy_env, "P2P_STATE_DIR");
}

TEST(ConfigKeys, numbers_out_of_range_are_refused) {
  EXPECT_EQ(refusal("node.port", 0), "");
  EXPECT_EQ(refusal("node.port", 65535), "");
  EXPECT_EQ(refusal("node.port", 65536), "must be a whole number from 0 to 65535");
  EXPECT_EQ(refusal("node.port", -1), "must be a whole number from 0 to 65535");
  EXPECT_EQ(refusal("node.port", "8001"), "must be a whole number from 0 to 65535") << "a text is no number";
  EXPECT_EQ(refusal("node.port", 8001.0), "must be a whole number from 0 to 65535");
  EXPECT_EQ(refusal("node.threads", 0), "must be a whole number from 1 to 64");
}

TEST(ConfigKeys, durations_are_texts_or_seconds_within_their_range) {
  EXPECT_EQ(refusal("services.scan_interval", "90s"), "");
  EXPECT_EQ(refusal("services.scan_interval", 90), "");
  EXPECT_EQ(refusal("services.scan_interval", "999ms"), "must be a duration from 1s to 1h");
  for (const char* text : {"soon", "30s1m", "30sec"})
    EXPECT_EQ(refusal("services.scan_interval", text),
              "must be a duration from 1s to 1h, written as 90s, 5m or 1h");
  EXPECT_EQ(refusal("services.scan_interval", true), "must be a duration from 1s to 1h");
  EXPECT_EQ(refusal("auth.token_ttl", "25h"), "must be a duration from 1s to 24h");
  EXPECT_EQ(refusal("auth.token_ttl", "1500ms"), "must be whole seconds");
  EXPECT_EQ(refusal("node.drain_timeout", "1us"), "must be whole milliseconds");
  EXPECT_EQ(refusal("system.sample_interval", "100ms"), "must be a duration from 250ms to 1m");
}

TEST(ConfigKeys, sizes_are_texts_or_bytes_within_their_range) {
  EXPECT_EQ(refusal("http.max_body", "16MiB"), "");
  EXPECT_EQ(refusal("http.max_body", 4096), "");
  EXPECT_EQ(refusal("http.max_body", "17MiB"), "must be a size from 1KiB to 16MiB");
  EXPECT_EQ(refusal("http.max_body", "2MB"), "must be a size from 1KiB to 16MiB, written as 64KiB or 16MiB");
}

TEST(ConfigKeys, enumerations_accept_only_their_values) {
  EXPECT_EQ(refusal("log.level", "debug"), "");
  EXPECT_EQ(refusal("log.level", "loud"), "must be one of trace, debug, info, warn, error");
  EXPECT_EQ(refusal("log.level", "off"), "must be one of trace, debug, info, warn, error");
  EXPECT_EQ(refusal("log.format", "xml"), "must be one of text, json");
  EXPECT_EQ(refusal("system.processes_kill", "all"), "must be one of own, any, none");
}

TEST(ConfigKeys, every_item_of_a_list_is_checked) {
  EXPECT_EQ(refusal("join.coordinators", Value::array({"127.0.0.1:8001", "db-1"})), "");
  EXPECT_EQ(refusal("join.coordinators", Value::array()), "must be a list of HOST:PORT, not empty");
  EXPECT_EQ(refusal("join.coordinators", Value::array({"a b"})), "must be a list of HOST:PORT, not empty");
  EXPECT_EQ(refusal("join.coordinators", "127.0.0.1:8001"), "must be a list of HOST:PORT, not empty");
  EXPECT_EQ(refusal("system.services_allow", Value::array({"nginx*.service"})), "");
  EXPECT_NE(refusal("system.services_allow", Value::array({"--now"})), "");
}

TEST(ConfigKeys, tags_are_limited_in_number_length_and_characters) {
  EXPECT_EQ(refusal("node.tags", Value{{"zone", "a"}, {"disk", "ssd"}}), "");
  EXPECT_EQ(refusal("node.tags", Value{{"zone", 1}}),
            "must be a table of at most 16 strings, up to 512 bytes including the node's built-in tags");
  EXPECT_NE(refusal("node.tags", Value{{"a b", "x"}}), "");
  EXPECT_NE(refusal("node.tags", Value{{"a", "x\ny"}}), "");
  Value many = Value::object();
  for (int i = 0; i < 17; ++i) many.set("t" + std::to_string(i), "x");
  EXPECT_EQ(refusal("node.tags", many), "must have at most 16 tags, but has 17");
  const std::string why = refusal("node.tags", Value{{"short", "x"}, {"long", std::string(600, 'x')}});
  EXPECT_NE(why.find("most of them in 'long'"), std::string::npos) << why;
  EXPECT_EQ(refusal("node.tags", Value{{"a", std::string(340, 'x')}}), "");
  EXPECT_NE(refusal("node.tags", Value{{"a", std::string(450, 'x')}}), "") << "the node has tags of its own";
  EXPECT_EQ(refusal("node.tags", Value{{"role", "admin"}}),
            "must not have 'role', which is reserved for the node");
}

TEST(ConfigKeys, text_from_flags_and_variables_is_converted_to_the_type_of_the_key) {
  EXPECT_EQ(text_refusal("node.port", "8001"), "");
  EXPECT_EQ(text_refusal("node.port", "abc"), "must be a whole number from 0 to 65535");
  EXPECT_EQ(text_refusal("node.port", "8001 "), "must be a whole number from 0 to 65535");
  EXPECT_EQ(text_refusal("node.port", "99999999999999999999"), "must be a whole number from 0 to 65535");
  EXPECT_EQ(text_refusal("call.timeout", "5"), "");
  for (const char* flag : {"true", "false", "yes", "no", "on", "off", "1", "0"})
    EXPECT_EQ(text_refusal("services.watch", flag), "") << flag;
  for (const char* flag : {"True", "FALSE", "Yes"})
    EXPECT_EQ(text_refusal("services.watch", flag), "") << flag;
  for (const char* level : {"WARN", "warning", "Info"})
    EXPECT_EQ(text_refusal("log.level", level), "") << level;
  EXPECT_EQ(text_refusal("log.format", "JSON"), "");
  EXPECT_EQ(text_refusal("services.watch", "maybe"), "must be true or false");
  EXPECT_EQ(value_of_text(key("join.coordinators"), " a:1, b:2 ,").value(), Value::array({"a:1", "b:2"}));
  EXPECT_EQ(value_of_text(key("node.tags"), "zone=a,disk=ssd=1").value(),
            (Value{{"zone", "a"}, {"disk", "ssd=1"}}));
  EXPECT_EQ(text_refusal("node.tags", "zone"), "must be KEY=VALUE");
  EXPECT_EQ(text_refusal("services.dir", "/srv/caf\xE9"), "must be UTF-8 text");
}

TEST(ConfigKeys, blanks_separate_members_and_items_too) {
  EXPECT_EQ(value_of_text(key("join.coordinators"), "a:1 b:2").value(), Value::array({"a:1", "b:2"}));
  for (const char* hosts : {"a:1;b:2", "a:1\nb:2\n"})
    EXPECT_EQ(value_of_text(key("join.coordinators"), hosts).value(), Value::array({"a:1", "b:2"}));
  const Value two{{"zone", "a"}, {"disk", "ssd"}};
  EXPECT_EQ(value_of_text(key("node.tags"), "zone=a\r\ndisk=ssd\n").value(), two);
  EXPECT_EQ(value_of_text(key("node.tags"), "zone=a disk=ssd").value(), two);
  EXPECT_EQ(value_of_text(key("node.tags"), "place=row 3, disk=ssd").value(),
            (Value{{"place", "row 3"}, {"disk", "ssd"}}));
  for (const char* tags : {"zone=a disk=ssd", "zone=a,disk=ssd"})
    EXPECT_EQ(value_of_texts(key("node.tags"), std::vector<std::string>{tags}).value(), two) << tags;
  EXPECT_FALSE(value_of_texts(key("node.tags"), std::vector<std::string>{""}));
}

TEST(ConfigKeys, quotes_around_items_members_and_their_values_are_no_part_of_them) {
  const Value units = Value::array({"nginx", "redis"}), two{{"zone", "a"}, {"disk", "ssd"}};
  for (const char* text :
       {"\"nginx\",\"redis\"", "'nginx' 'redis'", "[\"nginx\", \"redis\"]", "\"nginx\", redis"})
    EXPECT_EQ(value_of_text(key("system.services_allow"), text).value(), units) << text;
  for (const char* text : {"\"zone=a\",\"disk=ssd\"", "zone=\"a\",disk='ssd'", "'zone=a' disk=\"ssd\""})
    EXPECT_EQ(value_of_text(key("node.tags"), text).value(), two) << text;
  EXPECT_EQ(value_of_text(key("node.tags"), "place=\"row 3, left\",owner='t Hooft").value(),
            (Value{{"place", "row 3, left"}, {"owner", "'t Hooft"}}));
  EXPECT_EQ(value_of_text(key("join.coordinators"), "[::1]").value(), Value::array({"[::1]"}));
}

TEST(ConfigKeys, a_flag_that_stands_several_times_adds_up_where_that_means_something) {
  const std::vector<std::string> tags{"zone=a,b", "disk=ssd"}, hosts{"a:1,b:2", "c:3"}, ports{"1", "2"};
  EXPECT_EQ(value_of_texts(key("node.tags"), tags).value(), (Value{{"zone", "a,b"}, {"disk", "ssd"}}));
  EXPECT_EQ(value_of_texts(key("join.coordinators"), hosts).value(), Value::array({"a:1", "b:2", "c:3"}));
  EXPECT_EQ(value_of_texts(key("node.port"), ports).value(), Value(2));
}

TEST(ConfigKeys, an_unknown_key_is_refused_with_the_nearest_names_or_a_reason) {
  EXPECT_EQ(unknown_config_key("http.max_bodi"),
            "unknown key 'http.max_bodi'; did you mean 'http.max_body'?");
  EXPECT_EQ(unknown_config_key("gosip.interval"),
            "unknown key 'gosip.interval'; did you mean 'gossip.interval'?");
  EXPECT_EQ(unknown_config_key("broadcast.in_flight"),
            "broadcast.in_flight is not supported in this version; remove it");
  EXPECT_EQ(unknown_config_key("port"), "unknown key 'port'; did you mean 'node.port'?");
  EXPECT_EQ(unknown_config_key("a.b"), "unknown key 'a.b'");
  EXPECT_EQ(unknown_config_key(std::string(500, 'x')), "unknown key '" + std::string(60, 'x') + "...'");
}

TEST(ConfigKeys, secrets_are_never_shown) {
  Config config;
  config.jwt_secret.emplace("0123456789-geheim-0123456789-geheim-0123456");
  config.cache.redis_url = "redis://user:geheim@cache:6379/1";
  for (const ConfigKey& key : config_keys()) {
    EXPECT_EQ(config_value_text(key, config).find("geheim"), std::string::npos) << key.name;
    EXPECT_EQ(toml_text(config_key_document(key, config)).find("geheim"), std::string::npos) << key.name;
  }
  EXPECT_EQ(config_value_text(key("auth.secret_file"), config), "(set, 43 characters)");
  EXPECT_EQ(config_value_text(key("cache.redis_url"), config), "\"redis://user:***@cache:6379/1\"");
}

}  // namespace
}  // namespace p2p
