#include "events/known_services.hpp"

#include <random>
#include <set>

#include <gtest/gtest.h>

#include "base/json/json.hpp"

namespace p2p {
namespace {

struct Knowing : testing::Test {
  using Names = std::vector<std::string>;
  using enum KnownServices::Deployment;

  static ServiceSighting running(const std::string& name, const std::string& machine,
                                 const std::string& folder = {}) {
    return {.name = name,
            .folder = folder.empty() ? name : folder,
            .events = Names{"shop.sold"},
            .machines = {machine},
            .is_running = true};
  }
  static ServiceSighting idle(const std::string& name, const std::string& machine) {
    return {.name = name, .folder = name, .machines = {machine}};
  }
  /// Returns the subscribers.
  Names see(const std::vector<ServiceSighting>& sightings) {
    known.update(sightings,
                 {"self", [this](const KnownService&, const std::string& id) { return off.contains(id); },
                  [this](const std::string&) { return deployment; }, is_inheriting});
    Names names;
    for (const KnownService* each : known.subscribers_of("shop.sold")) names.push_back(each->name);
    return names;
  }

  KnownServices known;
  std::set<std::string> off;
  KnownServices::Deployment deployment = none;
  bool is_inheriting = false;
  const Names billing{"billing"};
};

TEST_F(Knowing, a_subscriber_stays_while_it_is_idle_or_its_machine_is_off) {
  EXPECT_EQ(see({running("billing", "a")}), billing);
  EXPECT_EQ(see({idle("billing", "a")}), billing);
  off = {"a"};
  EXPECT_EQ(see({}), billing);
  off.clear();
  EXPECT_EQ(see({}), Names());
}

TEST_F(Knowing, a_deployed_one_stays_between_machines_and_goes_with_its_deployment) {
  deployment = exists;
  see({running("billing", "a")});
  EXPECT_EQ(see({}), billing);
  ServiceSighting moved = running("billing", "b");
  moved.package = "one";
  see({moved});
  off = {"b"};
  deployment = removed;
  EXPECT_EQ(see({}), Names());
}

TEST_F(Knowing, a_copy_that_runs_ends_the_subscription_of_one_that_is_off) {
  see({running("billing", "a"), running("billing", "b")});
  off = {"a"};
  ServiceSighting updated = running("billing", "b");
  updated.events = Names();
  EXPECT_EQ(see({updated}), Names());
}

TEST_F(Knowing, a_folder_is_one_subscriber_whatever_its_service_is_called) {
  deployment = exists;
  ServiceSighting unloaded = idle("bills", "b");
  unloaded.events = Names{"shop.sold"};
  EXPECT_EQ(see({unloaded}), Names{"bills"});
  EXPECT_EQ(see({unloaded, running("billing", "a", "bills")}), billing);
  EXPECT_EQ(see({unloaded}), billing);
  off = {"a", "b"};
  EXPECT_EQ(see({running("invoices", "c", "bills")}), Names{"invoices"});
}

TEST_F(Knowing, a_subscription_is_inherited_until_it_works_or_is_deployed_again) {
  ServiceSighting copy = running("billing", "a");
  copy.package = "one";
  is_inheriting = true;
  see({copy});
  is_inheriting = false;
  see({copy, running("mail", "a")});
  EXPECT_FALSE(known.is_inherited("shop.sold", "mail"));
  EXPECT_TRUE(known.is_inherited("shop.sold", "billing"));
  EXPECT_TRUE(known.note_handled("shop.sold", "billing"));
  EXPECT_FALSE(known.is_inherited("shop.sold", "billing"));
  EXPECT_TRUE(known.is_inherited("node:dead", "billing"));
  copy.package = "two";
  see({copy});
  EXPECT_FALSE(known.is_inherited("node:dead", "billing"));
}

TEST_F(Knowing, invalid_rows_are_skipped_and_the_number_of_services_is_bounded) {
  known.adopt(read_known_services(json::parse(R"([1, {"name": "No name", "folder": "a"}, {"name": "x"},
      {"name": "billing", "folder": "billing", "events": ["shop.sold", "?"], "machines": ["a"], "later": 1}])")
                                      .value()));
  off = {"a"};
  EXPECT_EQ(see({}), billing);
  EXPECT_EQ(known.all().size(), 1U);
  std::vector<ServiceSighting> many;
  for (std::size_t i = 0; i < KnownServices::max_services; ++i)
    many.push_back(idle("s" + std::to_string(i), "a"));
  see(many);
  EXPECT_EQ(known.all().size(), KnownServices::max_services);
  EXPECT_TRUE(known.is_full());
}

TEST_F(Knowing, a_subscriber_is_known_exactly_while_some_machine_has_it) {
  std::mt19937 random(96);             // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  std::map<std::string, bool> copies;  // whether each runs, by machine
  int only_remembered = 0, gone = 0;
  for (int step = 0; step < 5000; ++step) {
    const std::string machine(1, static_cast<char>('a' + (random() % 3)));
    const auto action = random() % 4;
    if (off.contains(machine))
      off.erase(machine);
    else if (action == 0)
      off.insert(machine);
    else if (action == 1)
      copies.erase(machine);
    else if (action == 2 || copies.contains(machine))
      copies[machine] = action == 2;
    if (step % 7 == 0) {  // a restart
      Value rows = Value::array();
      for (const auto& [name, service] : known.all()) rows.push_back(to_stored(service));
      known = {};
      known.adopt(read_known_services(rows));
    }
    std::vector<ServiceSighting> sightings;
    for (const auto& [id, runs] : copies)
      if (!off.contains(id)) sightings.push_back(runs ? running("billing", id) : idle("billing", id));
    ASSERT_EQ(see(sightings), copies.empty() ? Names() : billing) << step;
    only_remembered += sightings.empty() && !copies.empty() ? 1 : 0;
    gone += copies.empty() ? 1 : 0;
  }
  EXPECT_GT(only_remembered, 0);
  EXPECT_GT(gone, 0);
}

}  // namespace
}  // namespace p2p
