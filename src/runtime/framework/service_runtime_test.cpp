// What the node provides to a service besides calls: tasks, timers, counters, log and data folder.
#include "framework/service_runtime.hpp"

#include <map>
#include <thread>

#include <gtest/gtest.h>

#include "framework/planned_services_test.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct Ticking : Planned {
  using Planned::Planned;
  Task<> initialize() override {
    every("tick", 10_s, &Ticking::tick);
    co_return;
  }
  Task<> tick() {
    ++begun;
    if (busy.ns > 0) co_await sleep(busy);
    if (fails) throw std::runtime_error("sensor gone");
    ++ended;
  }
  Duration busy{0};
  bool fails = false;
  int begun = 0, ended = 0;
};

struct ServiceRuntimeTest : testing::Test {
  template <class Service>
  Service& host(const std::string& tag = "a1") {
    auto object = std::make_unique<Service>(tag, Planned::Plan{}, node.events);
    Service& made = *object;
    node.services.offer("a", std::make_unique<PlannedInstance>("a", std::move(object), "in_process", false));
    node.executor.run_ready();
    return made;
  }
  PlannedNode node;
};

TEST_F(ServiceRuntimeTest, a_timer_runs_at_once_and_then_each_interval) {
  Ticking& service = host<Ticking>();
  EXPECT_EQ(service.ended, 1);
  node.executor.advance(9s);
  EXPECT_EQ(service.ended, 1);
  node.executor.advance(21s);
  EXPECT_EQ(service.ended, 4);
}

TEST_F(ServiceRuntimeTest, other_threads_can_read_which_task_a_loop_is_running) {
  struct Looking : Planned {
    using Planned::Planned;
    Task<> initialize() override {
      every("tick", 10_s, &Looking::tick);
      look();
      co_return;
    }
    Task<> tick() {
      look();
      co_return;
    }
    void look() {
      const auto now = work == nullptr ? std::nullopt : work->sample();
      seen.push_back(now ? now->text + now->user : "nothing");
    }
    const RunningWork* work = nullptr;
    std::vector<std::string> seen;
  };
  auto object = std::make_unique<Looking>("a1", Planned::Plan{}, node.events);
  Looking& service = *object;
  service.work = &node.runner.work();
  node.services.offer("a", std::make_unique<PlannedInstance>("a", std::move(object), "in_process", false));
  node.executor.run_ready();
  node.executor.advance(10s);
  EXPECT_EQ(service.seen,
            (std::vector<std::string>{"initialize of service a", "tick of service a", "tick of service a"}));
}

TEST_F(ServiceRuntimeTest, failures_of_a_timer_are_counted_until_a_success_or_a_reload_and_are_no_metric) {
  const auto failures = [&] { return node.services.find("a")->running->timer_failures(); };
  Ticking& service = host<Ticking>();
  service.fails = true;
  node.executor.advance(30s);
  EXPECT_EQ(failures(), (std::map<std::string, std::int64_t>{{"tick", 3}}));
  node.cells.metrics_of("a").each([](const auto& metric) { ADD_FAILURE() << metric.name; });
  service.fails = false;
  node.executor.advance(10s);
  EXPECT_TRUE(failures().empty());
  service.fails = true;
  node.executor.advance(10s);
  EXPECT_EQ(failures().at("tick"), 1);
  host<Ticking>("a2");
  EXPECT_TRUE(failures().empty());
}

TEST_F(ServiceRuntimeTest, a_timer_is_overdue_from_a_minute_into_its_run_until_that_ends) {
  const auto overdue = [&] { return node.services.find("a")->running->background().overdue_timers(); };
  host<Ticking>().busy = 100_s;
  node.executor.advance(69s);
  EXPECT_TRUE(overdue().empty());
  node.executor.advance(2s);
  EXPECT_EQ(overdue(), std::set<std::string>{"tick"});
  node.executor.advance(40s);
  EXPECT_TRUE(overdue().empty());
}

TEST(BackgroundWatch, only_the_success_of_a_later_task_clears_a_crash) {
  BackgroundWatch watch;
  const std::uint64_t before = watch.note_start("work", {});
  watch.note_crash("work");
  watch.note_success("work", before);
  watch.note_success("rest", watch.note_start("rest", {}));
  EXPECT_EQ(watch.report({}).crashed_tasks, std::set<std::string>{"work"});
  watch.note_success("work", watch.note_start("work", {}));
  EXPECT_TRUE(watch.report({}).crashed_tasks.empty());
}

TEST(BackgroundWatch, a_task_that_was_started_again_and_keeps_running_has_not_crashed) {
  BackgroundWatch watch;
  const Instant later = Instant() + BackgroundWatch::steady_run;
  watch.note_crash("work");
  EXPECT_FALSE(watch.report(later).crashed_tasks.empty());
  (void)watch.note_start("work", {});
  EXPECT_FALSE(watch.report({}).crashed_tasks.empty());
  EXPECT_TRUE(watch.report(later).crashed_tasks.empty());
  watch.note_crash("work");
  EXPECT_FALSE(watch.report(later).crashed_tasks.empty());
}

TEST(BackgroundReport, a_hosts_report_is_bounded_and_may_be_anything) {
  BackgroundReport sent{.running_timers = {{"hourly", 1h, 119min}, {"stuck", 1h, 121min}}};
  for (int i = 0; i < 500; ++i) sent.crashed_tasks.insert(std::to_string(i));
  const BackgroundReport read = BackgroundReport::read(sent.to_value());
  EXPECT_EQ(read.overdue_timers(), std::set<std::string>{"stuck"});
  EXPECT_EQ(read.crashed_tasks.size(), BackgroundReport::max_names + 1);
  EXPECT_TRUE(read.crashed_tasks.contains("other"));
  for (const Value& odd :
       {Value(), Value("pong"), Value{{"running_timers", Value::array({1})}, {"crashed_tasks", 2}}})
    EXPECT_EQ(BackgroundReport::read(odd).to_value(), Value::object());
}

TEST(TimerFailures, names_are_bounded_and_recovered_timers_make_room) {
  TimerFailures failures;
  for (int i = 0; i < 500; ++i) failures.cell(std::to_string(i)).value = 1;
  EXPECT_EQ(failures.counts().size(), TimerFailures::max_timers + 1);
  for (int i = 0; i < 500; ++i) failures.cell(std::to_string(i)).value = 0;
  failures.cell(std::string(124, 'x') + "ééé").value = 2;
  EXPECT_EQ(failures.counts(), (std::map<std::string, std::int64_t>{{std::string(124, 'x') + "...", 2}}));
}

TEST_F(ServiceRuntimeTest, a_reload_waits_for_a_running_timer_and_holds_it_until_the_new_version_fails) {
  Ticking& old = host<Ticking>();
  old.busy = 2_s;
  node.executor.advance(10s);
  int ended_at_start = 0;
  const auto fail_later = [](Planned& self) -> Task<> {
    co_await self.sleep(20_s);
    throw std::runtime_error("no database");
  };
  node.offer("a", "a2", PlannedServicesTest::initialize([&](Planned& self) {
               ended_at_start = old.ended;
               return fail_later(self);
             }));
  node.executor.advance(21s);
  EXPECT_EQ(ended_at_start, 2);
  EXPECT_EQ(old.begun, 2);
  node.executor.advance(2s);
  EXPECT_EQ(old.begun, 3);
}

TEST_F(ServiceRuntimeTest, a_timer_that_does_not_finish_delays_a_reload_for_five_seconds_and_is_logged) {
  host<Ticking>().busy = 10_min;
  node.executor.advance(10s);
  node.offer("a", "a2");
  node.executor.advance(4900ms);
  EXPECT_EQ(node.count("start a2"), 0);
  node.executor.advance(200ms);
  EXPECT_EQ(node.call("a/version"), R"(ok "a2")");
  EXPECT_EQ(node.log.count("timers have not finished within 5 s"), 1U);
}

TEST_F(ServiceRuntimeTest, a_timer_never_overlaps_itself) {
  Ticking& service = host<Ticking>();
  service.busy = 25_s;
  node.executor.advance(34s);
  EXPECT_EQ(service.begun, 2);
  EXPECT_EQ(service.ended, 1);
  node.executor.advance(2s);
  EXPECT_EQ(service.ended, 2);
}

TEST_F(ServiceRuntimeTest, an_exception_in_a_timer_is_logged_and_the_timer_continues) {
  Ticking& service = host<Ticking>();
  service.fails = true;
  node.executor.advance(20s);
  EXPECT_EQ(service.begun, 3);
  EXPECT_EQ(
      node.log.count("ERROR | Service.a | timer failed and will run again as scheduled: tick: sensor gone"),
      2u)
      << node.log.text();
  service.fails = false;
  node.executor.advance(10s);
  EXPECT_EQ(service.ended, 2);
}

TEST_F(ServiceRuntimeTest, a_timer_ends_with_its_generation) {
  Ticking& service = host<Ticking>();
  service.busy = 1_min;
  node.executor.advance(12s);
  node.offer("a", "a2");
  node.executor.advance(6s);
  EXPECT_EQ(node.count("destroy a1"), 1);
  EXPECT_FALSE(node.log.has("ERROR")) << node.log.text();
}

TEST_F(ServiceRuntimeTest, a_task_starts_at_the_next_turn_of_the_loop) {
  Planned& service = node.offer("a", "a1");
  int step = 0;
  service.spawn("work", [&]() -> Task<> {
    step = 1;
    co_await service.sleep(1_s);
    step = 2;
  });
  EXPECT_EQ(step, 0);
  node.executor.run_ready();
  EXPECT_EQ(step, 1);
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
  node.executor.advance(1s);
  EXPECT_EQ(step, 2);
}

TEST_F(ServiceRuntimeTest, the_callable_of_a_task_lives_as_long_as_its_coroutine) {
  Planned& service = node.offer("a", "a1");
  auto alive = std::make_shared<int>(0);
  const std::weak_ptr<int> watched = alive;
  service.spawn("work", [kept = std::move(alive), &service]() -> Task<> {
    co_await service.sleep(1_s);
    ++*kept;
  });
  node.executor.run_ready();
  EXPECT_FALSE(watched.expired());
  node.executor.advance(1s);
  EXPECT_TRUE(watched.expired());
}

TEST_F(ServiceRuntimeTest, an_exception_in_a_task_is_logged_with_its_name) {
  Planned& service = node.offer("a", "a1");
  service.spawn("watch", []() -> Task<> {
    throw std::runtime_error("lost the file");
    co_return;
  });
  service.spawn("early", []() -> Task<> { throw Error(Errc::internal, "before its first wait"); });
  node.executor.run_ready();
  EXPECT_TRUE(node.log.has("ERROR | Service.a | task watch failed: lost the file")) << node.log.text();
  EXPECT_TRUE(node.log.has("ERROR | Service.a | task early failed: before its first wait"))
      << node.log.text();
  EXPECT_EQ(node.call("a/version"), R"(ok "a1")");
}

TEST_F(ServiceRuntimeTest, tasks_and_timers_call_with_the_identity_of_the_service) {
  struct Who : Planned {
    using Planned::Planned;
    SERVICE_METHOD(who, ());
    Task<std::string> who() { co_return std::string((co_await this_call()).caller.user); }
  };
  Who& service = host<Who>();
  std::string user;
  service.spawn("ask", [&]() -> Task<> { user = (co_await service.proxy["a"]["who"]()).as_string(); });
  node.executor.run_ready();
  EXPECT_EQ(user, "service:a@node-1");
}

TEST_F(ServiceRuntimeTest, a_stopping_service_gets_no_new_tasks) {
  std::string refused;
  Planned& service = node.offer("a", "a1", {{}, {}, [&](Planned& self) -> Task<> {
                                              try {
                                                self.spawn("late", []() -> Task<> { co_return; });
                                              } catch (const Error& error) {
                                                refused = error.message();
                                              }
                                              co_return;
                                            }});
  (void)service;
  node.services.remove("a");
  node.executor.advance(1s);
  EXPECT_EQ(refused, "the background task was not started because the service is stopping");
}

TEST_F(ServiceRuntimeTest, a_service_can_read_its_name_and_its_node) {
  Planned& service = node.offer("a", "a1");
  EXPECT_EQ(service.service_name, "a");
  EXPECT_EQ(service.node_id(), "node-1");
  EXPECT_EQ(service.status(), "running");
  EXPECT_EQ(service.generation(), 1u);
  EXPECT_EQ(service.data_dir(), "data/a");
  EXPECT_EQ(service.timestamp(), "2026-11-22T00:00:00.000Z");
  node.executor.advance(90s);
  EXPECT_EQ(service.runtime().uptime_seconds(), 90);
}

TEST_F(ServiceRuntimeTest, every_service_has_health_check_and_get_service_info) {
  node.offer("a", "a1");
  node.executor.advance(2s);
  EXPECT_EQ(node.call("a/health_check"),
            R"(ok {"status":"healthy","service":"a","uptime":2.0,"last_check":"2026-11-22T00:00:02.000Z"})");
  const std::string info = node.call("a/get_service_info");
  EXPECT_TRUE(
      info.starts_with(R"(ok {"name":"a","version":"1.0.0","description":"planned a1","status":"running")"))
      << info;
}

TEST_F(ServiceRuntimeTest, log_lines_of_a_service_have_its_name_and_their_fields) {
  Planned& service = node.offer("a", "a1");
  service.logger.info("CPU {:.1f}%, job {}", 12.34, 7, "port"_a = 8080, "name"_a = "x y");
  EXPECT_TRUE(node.log.has("INFO | Service.a | CPU 12.3%, job 7  port=8080 name=\"x y\"")) << node.log.text();
  node.log.set_level(LogLevel::warn);
  EXPECT_FALSE(service.logger.enabled(LogSeverity::info));
  service.logger.debug("not written");
  EXPECT_FALSE(node.log.has("not written"));
}

TEST_F(ServiceRuntimeTest, log_lines_have_the_trace_of_the_call_that_writes_them) {
  Planned& service = node.offer("a", "a1");
  std::vector<LogTrace> seen;
  service.look = [&] { seen.push_back(LogScope::current()); };
  const LogScope other({{7, 7}, 7});
  FakeCall call;
  node.rpc.call(FakeNode::request("a/slow"), call);
  node.executor.run_ready();
  EXPECT_EQ(LogScope::current().span, 7u) << "the thread's own trace is unchanged";
  node.executor.advance(1s);
  ASSERT_EQ(call.response, "ok \"a1\"");
  ASSERT_EQ(seen.size(), 2u);
  for (const LogTrace& trace : seen) {
    EXPECT_EQ(trace.trace, FakeNode::request("a/slow").options.trace) << "before and after the wait";
    EXPECT_EQ(trace.span, 0x77u);
  }
}

TEST_F(ServiceRuntimeTest, counters_survive_a_reload) {
  node.offer("a", "a1").counter("jobs").add(3);
  Planned& next = node.offer("a", "a2");
  next.counter("jobs").add();
  next.gauge("queue").set(5);
  EXPECT_EQ(node.cells.metrics_of("a").cell("jobs", false).value, 4);
  std::map<std::string, std::pair<bool, std::int64_t>> all;
  node.cells.all().at("a").each(
      [&](const ServiceMetrics::Metric& metric) { all[metric.name] = {metric.gauge, metric.cell.value}; });
  EXPECT_EQ(all, (std::map<std::string, std::pair<bool, std::int64_t>>{{"jobs", {false, 4}},
                                                                       {"queue", {true, 5}}}));
}

TEST(ServiceMetrics, are_limited_in_number_and_stable_for_each_name) {
  ServiceMetrics cells;
  ServiceMetrics::MetricList &a = cells.metrics_of("a"), &b = cells.metrics_of("b");
  const std::string long_name(100, 'n');
  detail::Cell& first = a.cell(long_name, false);
  for (std::size_t i = 0; i < 2 * ServiceMetrics::max_per_service; ++i)
    a.cell("c" + std::to_string(i), false).value = 1;
  EXPECT_EQ(&a.cell(long_name, false), &first);
  std::size_t count = 0;
  cells.all().at("a").each([&](const ServiceMetrics::Metric&) { ++count; });
  EXPECT_EQ(count, ServiceMetrics::max_per_service + 1);
  EXPECT_EQ(&a.cell("new", false), &a.cell("newer", false));
  EXPECT_NE(&b.cell("new", false), &a.cell("new", false));
}

TEST(ServiceMetricsThreads, threads_that_request_the_same_metrics_at_once_lose_no_count) {
  ServiceMetrics cells;
  ServiceMetrics::MetricList& of_a = cells.metrics_of("a");
  constexpr int names = 50, rounds = 20;
  const auto count = [&](int first) {
    for (int round = 0; round < rounds; ++round)
      for (int i = 0; i < names; ++i)
        Counter(of_a.cell("c" + std::to_string((first + i) % names), false)).add();
  };
  std::thread threads[] = {std::thread(count, 0), std::thread(count, names / 2),
                           std::thread(count, names - 1)};
  for (std::thread& thread : threads) thread.join();
  int seen = 0;
  of_a.each([&](const ServiceMetrics::Metric& metric) {
    ++seen;
    EXPECT_EQ(metric.cell.value, 3 * rounds) << metric.name;
  });
  EXPECT_EQ(seen, names);
}

}  // namespace
}  // namespace p2p
