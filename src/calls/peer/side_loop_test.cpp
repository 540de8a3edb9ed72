// Calls from a loop with its own thread to another node, through the home loop's links and back. Also run
// with ThreadSanitizer.
#include <atomic>

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "bridge/bridge_harness_test.hpp"
#include "net/loop/loop_thread.hpp"
#include "peer/peer_links.hpp"

namespace p2p {
namespace {

struct Shop : BaseService {
  SERVICE_METHOD(get, (x), public = true, role = "viewer");
  int get(int x) { return x; }
  SERVICE_METHOD(all, (to), public = true, role = "viewer", stream = true);
  Stream<int> all(int to) {
    for (int i = 0; i < to; ++i) co_yield i;
  }
  SERVICE_METHOD(never, (), public = true, role = "viewer");
  Task<> never() { co_await sleep(500_s); }
};

struct Asker : BaseService {
  SERVICE_METHOD(ask, (x), threadsafe = true);
  Task<std::int64_t> ask(int x) { co_return (co_await proxy["shop"]["get"]("x"_a = x)).as_int(); }
  SERVICE_METHOD(read, (x), threadsafe = true);
  Task<int> read(int x) {
    auto all = proxy["shop"]["all"].stream("to"_a = 200);
    int count = 0;
    while (count < x && co_await all.next()) ++count;
    co_return count;
  }
  SERVICE_METHOD(wait, (x), threadsafe = true);
  Task<> wait(int) { co_await proxy["shop"]["never"](); }
};

struct Receiver final : CallReceiver {
  void call_ended(Result<Value> result) override {
    response = text_of(result);
    record = nullptr;
    ++*ended;
  }
  std::atomic<int>* ended = nullptr;
  CallRecord* record = nullptr;
  std::string response;
};

/// Everything a node needs to run calls on the test's loop.
struct Node {
  Node(Loop& loop, const std::string& id) : runner(registry, loop, table.loop(0), nullptr, id) {}
  CallStatsTable table{2};
  MethodRegistry registry;
  CallRunner runner;
  RPCMethods rpc{runner, nullptr, {.in_flight = 4096}};
  CaptureLog log;
};

TEST(SideLoop, sends_remote_calls_through_the_home_loop_even_if_some_are_cancelled) {
  const SystemClock clock;
  Loop home(clock, nullptr);
  LoopThread side(clock, nullptr, "side");
  Node local(home, "here"), remote(home, "web-1");
  const FakeService<Shop> shop(remote.registry, remote.runner, remote.log, "shop");
  const FakeService<Asker> service(local.registry, local.runner, local.log, "asker");

  PeerLinks remote_links(home, {"web-1", "1"}, remote.rpc, remote.log, {});
  PeerLinks local_links(
      home, {"here", "1"}, local.rpc, local.log,
      {.connect =
           [&](const std::string&, PeerLinks::Hooks::ConnectCallback done) {
             home.post([&, done = std::move(done)]() mutable {
               int fds[2];
               ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
               remote_links.add_incoming("here", {UniqueFd(fds[0]), "1"});
               done(PeerConnection{UniqueFd(fds[1]), "1"});
             });
           },
       .suspect_node = [](const std::string&) {}});
  FakePlacement placement;
  const auto catalogue = std::make_shared<const CatalogueView>(std::vector<CatalogueView::Node>{
      {.id = "web-1", .at = *Endpoint::parse("127.0.0.1", 1), .hash = "a", .document = nullptr}});
  CallStatsTable away{1};
  TraceRing traces;
  CallRouter router(CallRouter::Parts{.home = home,
                                      .placement = placement,
                                      .remote = local_links,
                                      .catalogue = [&] { return catalogue; },
                                      .make_broadcast = {},
                                      .rpc = local.rpc,
                                      .stats = away.loop(0),
                                      .traces = traces,
                                      .self = LocalNode{"here", "worker"}},
                    {1, 2});
  CallRunner runner(local.registry, side.loop(), local.table.loop(1), nullptr, "here", 1);
  runner.set_home(local.runner);
  runner.set_remote_router(&router);

  constexpr std::size_t each = 100;
  std::atomic<int> ended = 0;
  std::vector<Receiver> receivers(3 * each);
  side.start();
  side.loop().post([&] {
    for (std::size_t i = 0; i < receivers.size(); ++i) {
      constexpr std::string_view paths[] = {"asker/ask", "asker/read", "asker/wait"};
      const std::string_view path = paths[i % 3];
      receivers[i].ended = &ended;
      receivers[i].record = runner.start(service.method(path.substr(6)),
                                         FakeNode::request(path, Value{{"x", i}}, Role::admin), receivers[i]);
    }
  });
  const auto until = [&](int count) {
    for (const Instant end = clock.now() + std::chrono::seconds(60); ended < count && clock.now() < end;)
      home.poll();
    ASSERT_EQ(ended, count);
  };
  until(2 * each);
  side.loop().post([&] {
    for (Receiver& receiver : receivers)
      if (receiver.record != nullptr) runner.cancel(*receiver.record, Errc::cancelled);
  });
  until(3 * each);
  for (int i = 0; i < 1000 && placement.calls() > 0; ++i) home.poll();
  side.stop();
  EXPECT_EQ(placement.calls(), 0);
  EXPECT_EQ(receivers[99].response, "ok 99");
  EXPECT_EQ(receivers[100].response, "ok 100");
  EXPECT_EQ(receivers[298].response, "ok 200") << "the whole stream";
  EXPECT_EQ(receivers[299].response, "cancelled: the caller disconnected");
  local_links.stop();
  remote_links.stop();
  while (home.poll() > 0) {
  }
}

}  // namespace
}  // namespace p2p
