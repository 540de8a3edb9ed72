#include "facts/fact_reporter.hpp"

#include <deque>
#include <optional>
#include <random>

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "facts/fact_report.hpp"
#include "facts/facts_kit_test.hpp"
#include "testing/capture_log.hpp"
#include "testing/manual_executor.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

/// A reporter, and a coordinator that gets its reports when the test says so.
struct ReportingPair {
  ManualClock clock;
  ManualExecutor loop{clock};
  CaptureLog log;
  MachineFacts own, stored;
  std::deque<std::pair<Value, NodeDone>> on_the_way;
  std::size_t bytes = 0;
  std::optional<FactReporter> reporter;

  FactReporter& restart() {
    on_the_way.clear();
    return reporter.emplace(loop, log, own, [this](const Value& report, NodeDone done) {
      bytes += json::dump(report).size();
      on_the_way.emplace_back(json::parse(json::dump(report)).value(), std::move(done));
    });
  }
  void deliver(bool loses_request = false, bool loses_response = false) {
    if (on_the_way.empty()) return;
    auto [report, done] = std::move(on_the_way.front());
    on_the_way.pop_front();
    if (loses_request) return done(fail(Errc::timeout, "lost"));
    const AppliedReport applied = apply_fact_report(stored, report).value();
    if (applied.resend.empty()) stored = applied.facts;
    done(loses_response ? Result<Value>(fail(Errc::timeout, "lost")) : Value{{"resend", applied.resend}});
  }
  /// Returns the bytes that were sent.
  std::size_t settle(std::chrono::seconds time = 1s) {
    bytes = 0;
    for (int i = 0; i < 2; ++i) {
      loop.advance(time);
      while (!on_the_way.empty()) deliver();
    }
    return bytes;
  }
  [[nodiscard]] bool agree() const {
    return stored.is_known() && stored.parts[0]->text() == own.parts[0]->text() &&
           stored.parts[1]->text() == own.parts[1]->text();
  }
};

TEST(FactReporter, only_changes_travel_even_after_a_restart) {
  FactMap packages;
  for (int i = 0; i < 2000; ++i) packages["packages.p" + std::to_string(i)] = "1.0-1";
  ReportingPair pair;
  pair.own = machine_with({{"os.id", "debian"}}, packages);
  FactReporter& reporter = pair.restart();
  reporter.report_in(0s);
  EXPECT_GT(pair.settle(), 40'000U);
  packages["packages.p7"] = "1.1-1";
  packages.erase("packages.p8");
  pair.own.parts[1] = set_of(packages);
  reporter.report_in(0s);
  EXPECT_LT(pair.settle(), 400U);
  EXPECT_TRUE(pair.agree());
  EXPECT_EQ(pair.settle(), 0U);
  pair.restart().report_in(0s);
  EXPECT_LT(pair.settle(), 400U);
}

TEST(FactReporter, packages_that_could_not_be_collected_stay_on_the_coordinator) {
  ReportingPair pair;
  pair.stored = machine_with({}, {{"packages.a", "1"}});
  pair.own.parts[0] = set_of({{"~packages", "hangs"}});
  pair.restart().report_in(0s);
  pair.settle();
  EXPECT_EQ(pair.stored.value_of("packages.a"), Value("1"));
  EXPECT_EQ(pair.stored.stale_groups()["packages"], Value("hangs"));
}

TEST(FactReporter, the_coordinator_catches_up_after_any_losses_and_restarts) {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    const auto some_facts = [&] {
      FactMap facts;
      for (auto n = random() % 6; n > 0; --n) facts["k" + std::to_string(random() % 6)] = random() % 2;
      return set_of(facts);
    };
    ReportingPair pair;
    pair.own.parts = {some_facts(), some_facts()};
    FactReporter* reporter = &pair.restart();
    reporter->report_in(0s);
    for (int step = 0; step < 40; ++step) {
      const auto choice = random() % 10;
      if (choice == 0) reporter = &pair.restart();
      if (choice == 1 || choice == 2) pair.own.parts[choice - 1] = some_facts();
      if (choice <= 2) reporter->report_in(0s);
      if (choice == 3)
        pair.stored = random() % 2 == 0 ? MachineFacts() : MachineFacts{{some_facts(), some_facts()}};
      if (choice > 3) pair.deliver(choice == 4, choice == 5);
      pair.loop.advance(1s);
      ASSERT_LE(pair.on_the_way.size(), 1U) << seed;
    }
    pair.settle(FactReporter::confirm_interval);
    ASSERT_TRUE(pair.agree()) << seed;
  }
}

TEST(FactReport, a_report_that_does_not_add_up_is_refused) {
  Value report = make_fact_report({{FactSet::empty()}}, {{set_of({{"a", 1}})}});
  for (const Value& changes : {Value::array({"a\t2"}), Value::array({"a\t{}"}), Value::array({"a\t1\nb"}),
                               Value::array({1}), Value()}) {
    report.make_object().front().second.set("changes", changes);
    EXPECT_FALSE(apply_fact_report({}, report)) << json::dump(changes);
  }
  EXPECT_FALSE(apply_fact_report({}, Value::object()));
}

}  // namespace
}  // namespace p2p
