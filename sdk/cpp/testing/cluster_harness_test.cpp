#include <filesystem>
#include <fstream>

#include <gmock/gmock.h>
#include <p2p/testing_cluster.hpp>
#include <p2p/testing_vars.hpp>
#include <unistd.h>

namespace p2p {
namespace {

class Tally : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "tally";  // NOLINT(readability-identifier-naming)

  Task<> cleanup() override { co_await cluster::store_delete(*this, "n"); }

  SERVICE_METHOD(add, ());
  Task<> add() {
    const cluster::Entry entry = co_await cluster::store_get(*this, "n");
    co_await cluster::store_put(*this, "n", entry.value.as_int() + 1, entry.version);
  }
  SERVICE_METHOD(create, (name, data));
  Task<> create(std::string name, Value data) { co_await cluster::store_put(*this, name, data, ""); }
  SERVICE_METHOD(archive, ());
  Task<> archive() {
    const cluster::Page page = co_await cluster::store_scan(*this, "n");
    for (const auto& [key, value, version] : page.entries)
      co_await cluster::store_write(*this,
                                    {cluster::Delete(key, version), cluster::Put("old/" + key, value, "")});
  }
  SERVICE_METHOD(keys, ());
  Task<std::vector<std::string>> keys() { return cluster::store_keys(*this, "node"); }
  SERVICE_METHOD(say, (name));
  Task<> say(std::string name) { co_await cluster::emit(*this, name); }
  SERVICE_METHOD(announce, ());
  Task<bool> announce() {
    const std::vector<std::string> required{"books"};
    const std::int64_t epoch = co_await cluster::epoch(*this);
    const auto deliveries = co_await cluster::emit(*this, "counted", epoch, required);
    co_return deliveries.back().error&& deliveries.back().error->code() == Errc::overloaded;
  }
};

class ClusterKit : public testing::Test {
 protected:
  ClusterKit() { tally.start(); }

  /// The reason or the code of the error; "ok" without one.
  std::string outcome(const char* method, const Value& arguments = {}) {
    try {
      tally.call(method, arguments);
      return "ok";
    } catch (const Error& error) {
      const Value& reason = error.detail()["reason"];
      return reason.is_string() ? reason.as_string() : std::string(errc_name(error.code()));
    }
  }
  std::string create(const std::string& key, const Value& value) {
    return outcome("create", {{"name", key}, {"data", value}});
  }

  ClusterHarness tally{{.config = Value::object()}, service_class<Tally>};
};

TEST_F(ClusterKit, the_store_compares_versions_and_has_the_limits_of_a_node) {
  EXPECT_EQ(create("a\n", 1), "invalid_params");
  EXPECT_EQ(create(std::string(257, 'k'), 1), "invalid_params");
  EXPECT_EQ(create("n", Value::from_json(std::string(33, '[') + std::string(33, ']'))), "invalid_params");
  EXPECT_EQ(create("n", std::string(262'143, 'x')), "invalid_params");
  EXPECT_EQ(create("n", std::string(262'142, 'x')), "ok");
  EXPECT_EQ(create("n", 1), "conflict");
  tally.stop();
  EXPECT_EQ(tally.store().size(), 0U);
}

TEST_F(ClusterKit, a_write_with_an_unknown_outcome_is_applied_only_if_the_test_says_so) {
  tally.set_store({{"n", 4}});
  for (const char* reason : {"no_writer", "not_placed", "outcome_unknown"})
    for (const bool applied : {false, true}) {
      EXPECT_EQ(tally.store()["n"], 4);
      tally.fail_store(reason, 1, applied);
      EXPECT_EQ(outcome("add"), reason);
    }
  EXPECT_EQ(outcome("add"), "ok");
  EXPECT_EQ(tally.store()["n"], 6);
  EXPECT_THROW(tally.fail_store("typo"), std::invalid_argument);
}

TEST_F(ClusterKit, a_write_of_several_keys_changes_all_or_none) {
  tally.set_store({{"n", 4}, {"old/n", 3}});
  EXPECT_EQ(outcome("archive"), "conflict");
  EXPECT_EQ(tally.store().to_json(), R"({"n":4,"old/n":3})");
  tally.set_store({{"n", 4}});
  for (const bool applied : {false, true}) {
    tally.fail_store("outcome_unknown", 1, applied);
    EXPECT_EQ(outcome("archive"), "outcome_unknown");
    EXPECT_EQ(tally.store().to_json(), applied ? R"({"old/n":4})" : R"({"n":4})");
  }
}

TEST_F(ClusterKit, emit_fails_unless_the_required_subscriber_succeeds) {
  tally.set_epoch(7);
  EXPECT_EQ(outcome("announce"), "unavailable");
  tally.subscribe("books", "counted", Error(Errc::conflict, "closed"));
  EXPECT_EQ(outcome("announce"), "unavailable");
  std::string seen;
  tally.subscribe("books", "counted", [&seen](const std::string& name, const Value&) { seen = name; });
  tally.subscribe("mail", "counted", Error(Errc::overloaded, "busy"));
  EXPECT_EQ(tally.call("announce"), true);
  EXPECT_EQ(seen, "tally.counted");
  EXPECT_EQ(tally.events().at(2).data, 7);
}

TEST_F(ClusterKit, a_subscriber_that_is_down_misses_events_and_failures_are_logged) {
  tally.set_epoch(7);
  EXPECT_THROW(tally.stop_subscriber("books"), std::invalid_argument);
  int heard = 0;
  tally.subscribe("books", "counted", [&heard](const std::string&, const Value&) { ++heard; });
  tally.stop_subscriber("books");
  EXPECT_EQ(outcome("announce"), "unavailable");
  EXPECT_EQ(heard, 0);
  EXPECT_EQ(tally.logs().back().message, "event tally.counted: books missed it: unavailable");
  tally.subscribe("books", "counted");
  tally.subscribe("mail", "counted", Error(Errc::overloaded, "busy"));
  EXPECT_EQ(outcome("announce"), "ok");
  EXPECT_EQ(tally.logs().back().message, "event tally.counted: mail failed: overloaded");
}

TEST_F(ClusterKit, an_event_name_must_not_repeat_the_name_of_the_service) {
  EXPECT_EQ(outcome("say", {{"name", "tally.counted"}}), "invalid_params");
  EXPECT_EQ(outcome("say", {{"name", "tallying.done"}}), "ok");
  EXPECT_THROW(tally.subscribe("books", "tally.counted"), std::invalid_argument);
}

TEST_F(ClusterKit, variables_are_added_to_the_config_and_a_missing_one_is_named) {
  const std::string folder = tally.service().data_dir();
  std::ofstream(folder + "/service.toml") << "vars.host = 'DB_HOST'\nconfig.tax = 20\n";
  EXPECT_EQ(config_with_vars({{"DB_HOST", "db"}}, folder).to_json(), R"({"tax":20,"host":"db"})");
  std::ofstream(folder + "/service.toml", std::ios::app)
      << "vars.purge = { name = 'PURGE', type = 'boolean' }\n";
  EXPECT_EQ(config_with_vars({{"DB_HOST", "db"}, {"PURGE", "No"}}, folder)["purge"], Value(false));
  EXPECT_THROW((void)config_with_vars({{"DB_HOST", "db"}, {"PURGE", "maybe"}}, folder), ServiceFailure);
  const auto start = [&] { ServiceHarness({.folder = folder}, service_class<Tally>).start(); };
  EXPECT_THAT(start, testing::ThrowsMessage<ServiceFailure>(testing::HasSubstr("DB_HOST")));
  std::ofstream(folder + "/service.toml") << "vars = { a = 'A', b = 'B' }\nconfig = { a = true, b = [] }\n";
  EXPECT_EQ(config_with_vars({{"A", "false"}, {"B", "[1]"}}, folder).to_json(), R"({"a":false,"b":[1]})");
  EXPECT_THROW((void)config_with_vars({{"A", "false"}, {"B", "1"}}, folder), ServiceFailure);
}

TEST_F(ClusterKit, an_event_reaches_the_handler_that_the_settings_name) {
  const std::string folder = testing::TempDir() + "p2p-cluster-kit-" + std::to_string(::getpid());
  std::filesystem::create_directory(folder);
  std::ofstream(folder + "/service.toml") << R"(events = { "shop.sold" = "create", "node:*" = "create" })";
  ClusterHarness other({.folder = folder}, service_class<Tally>);
  other.start();
  for (const char* name : {"shop.sold", "node:dead", "reset"}) other.deliver(name, 1);
  EXPECT_THROW(other.deliver("shop.other"), std::invalid_argument);
  EXPECT_EQ(other.store().to_json(), R"({"node:dead":1,"reset":1,"shop.sold":1})");
  EXPECT_EQ(other.call("keys").to_json(), R"(["node:dead"])");
  std::filesystem::remove_all(folder);
}

}  // namespace
}  // namespace p2p
