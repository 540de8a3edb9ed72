#include "config/shown_values.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "config/config_text.hpp"
#include "config/managed_settings.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Sets each form in which the value is shown, and reads the stored text as a node of any release does.
void expect_shown_value_returns(const ConfigKey& key, const Config& config) {
  const std::string shown = config_value_text(key, config);
  std::vector<std::string> forms{shown, shown + "   # default"};
  const Value value = key.get(config);
  if (!value.is_null()) forms.push_back(json::dump(value));
  if (!value.is_array() && !value.is_object()) forms.push_back(value.is_null() ? "" : plain_text(value));
  for (const std::string& form : forms) {
    SCOPED_TRACE(std::string(key.name) + '=' + form);
    const Result<Value> stored = stored_setting_of(key, form);
    ASSERT_TRUE(stored);
    Config again;
    if (!stored->is_null()) {
      const Result<Value> read = value_of_text(key, stored->as_string());
      ASSERT_TRUE(read && key.read(key, again, *read));
      EXPECT_EQ(stored_setting_of(key, stored->as_string()).value(), *stored);
    }
    EXPECT_EQ(key.get(again), value);
  }
}

TEST(ShownValues, every_setting_takes_its_default_as_it_is_shown) {
  for (const ConfigKey& key : config_keys()) expect_shown_value_returns(key, Config());
}

TEST(ShownValues, every_setting_takes_other_values_as_they_are_shown) {
  const Value samples =
      Value::from_json(R"([true, false, "10.0.0.1", "web-1", "/srv/a b #1", "/srv/\u044f\\n", "debug",
      "json", "any", "summary", "each", "redis://cache:6379", "http://proxy:3128", "https://admin.example", [], ["shop", "b"],
      ["a:1", "[::1]:2"], ["https://a.example"], ["a\\x2db.service", "c,d", "[ab]*"], {}, {"zone": "a"},
      {"a.b": "row 3, left", "c": "say \"x=y\"", "d": "it's", "e": ""}])");
  for (const ConfigKey& key : config_keys()) {
    if (key.name == "auth.secret_file") continue;
    Array values = samples.as_array();
    for (const std::int64_t limit : {key.min, key.max})
      values.push_back(key.kind == ConfigKind::duration ? Value(std::to_string(limit / 1'000'000) + "ms")
                                                        : Value(limit));
    std::size_t changed = 0;
    for (const Value& value : values)
      if (Config config; key.read(key, config, value)) {
        expect_shown_value_returns(key, config);
        changed += key.is_equal(config, Config()) ? 0U : 1U;
      }
    EXPECT_GT(changed, 0U) << key.name << " needs a sample";
  }
}

TEST(ShownValues, the_form_of_environment_variables_stays_as_it_is) {
  const Value changes{
      {"node.tags", "zone=a,disk=ssd"}, {"join.coordinators", "[::1]"}, {"log.level", "debug"},
      {"call.timeout", "30"},           {"log.file", "/a #b"},          {"tls.cert", ""},
      {"system.execute", "no"},         {"node.threads", Value()}};
  EXPECT_EQ(stored_settings_of(changes).value(), changes);
}

TEST(ShownValues, masked_secrets_and_wrong_values_are_refused) {
  for (const auto& [name, text] : {std::pair{"auth.secret_file", "(set, 40 characters)"},
                                   {"cache.redis_url", R"("redis://:***@cache:6379")"},
                                   {"log.level", R"("loud")"},
                                   {"log.level", ""},
                                   {"node.threads", "2\nother = 3"},
                                   {"node.tags", "{ zone = 1 }"}}) {
    const Result<Value> stored = stored_settings_of(Value::object().set(name, text));
    EXPECT_FALSE(stored && check_setting_changes(*stored)) << text;
  }
}

}  // namespace
}  // namespace p2p
