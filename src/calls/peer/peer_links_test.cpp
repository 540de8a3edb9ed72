// Two nodes in one process, each with its links, registry and services, connected by real sockets.
#include "peer/peer_links.hpp"

#include <limits>
#include <map>
#include <optional>

#include <gtest/gtest.h>
#include <sys/socket.h>

#include "base/memory/memory_budget.hpp"
#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct LinkedStore : BaseService {
  SERVICE_METHOD(add, (a, b), public = true, role = "viewer");
  int add(int a, int b) { return a + b; }
  SERVICE_METHOD(who, (), public = true, role = "viewer");
  Task<Value> who() {
    const Context& ctx = co_await this_call();
    co_return Value{{"user", ctx.caller.user}, {"node", ctx.caller.node}, {"trace", ctx.trace_id()}};
  }
  SERVICE_METHOD(nap, (), public = true, role = "viewer", timeout = 600);
  Task<int> nap() {
    ++begun;
    co_await sleep(500_s);
    co_return 1;
  }
  SERVICE_METHOD(count, (to), public = true, role = "viewer", stream = true);
  Stream<int> count(int to) {
    for (int i = 1; i <= to; ++i) co_yield i;
  }
  SERVICE_METHOD(wrong, (), public = true, role = "viewer");
  void wrong() { throw Error(Errc::conflict, "no", Value::array({1})); }

  int begun = 0;
};

/// Waits for the result of a call; cancels it when destroyed.
struct Waiter final : RemoteListener {
  Waiter() = default;
  Waiter(const Waiter&) = delete;
  Waiter& operator=(const Waiter&) = delete;
  ~Waiter() { cancel(); }

  void cancel() {
    if (PeerLinks* owner = std::exchange(links, nullptr)) owner->cancel(id, Stop::cancelled);
  }
  void remote_ended(Result<Value> result, std::int64_t) override {
    ++ends;
    links = nullptr;
    if (!result) detail = result.error().detail();
    response = text_of(result);
    if (then) then();
  }
  void remote_item(Value item) override { items.push_back(item.as_int()); }
  void remote_progress(double, std::string_view) override { ++progress; }

  [[nodiscard]] std::string why() const {
    const Value& sent = detail["sent"];
    return response.substr(0, response.find(':')) + " " +
           (detail["reason"].is_string() ? detail["reason"].as_string() : "") +
           (sent.is_null()        ? ""
            : sent == Value(true) ? " sent"
                                  : " not sent");
  }

  PeerLinks* links = nullptr;  // null when it does not wait
  std::uint64_t id = 0;
  int ends = 0, progress = 0;
  std::string response;
  Value detail;
  std::vector<std::int64_t> items;
  std::function<void()> then;
};

std::pair<UniqueFd, UniqueFd> sockets() {
  int fds[2];
  EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), 0);
  return {UniqueFd(fds[0]), UniqueFd(fds[1])};
}

class PeerLinksTest : public testing::Test {
 protected:
  using Connected = PeerLinks::Hooks::ConnectCallback;

  PeerLinksTest() {
    PeerLinks::Hooks hooks;
    hooks.connect = [this](const std::string& node, Connected done) {
      connects_.emplace_back(node, std::move(done));
      if (accepts_) loop_.post([this] { finish_connect(); });
    };
    hooks.suspect_node = [this](const std::string& node) { suspected_.push_back(node); };
    local_.emplace(loop_, PeerLink::Identity{"here", "1"}, near_.rpc, near_.log, std::move(hooks));
    remote_.emplace(loop_, PeerLink::Identity{"there", "1"}, far_.rpc, far_.log,
                    PeerLinks::Hooks{[](const std::string&, Connected) {}, [](const std::string&) {}});
  }
  ~PeerLinksTest() override {
    if (local_) local_->stop();
    if (remote_) remote_->stop();
    turn();
  }

  /// Completes the first pending connection attempt with a connection to `there_`, or an error.
  void finish_connect(std::optional<Error> error = std::nullopt) {
    ASSERT_FALSE(connects_.empty());
    auto [node, done] = std::move(connects_.front());
    connects_.erase(connects_.begin());
    if (error) return done(fail(*std::move(error)));
    auto [near_end, far_end] = sockets();
    remote_->add_incoming("here", {std::move(far_end), "1-here"});
    done(PeerConnection{std::move(near_end), "1-there"});
  }
  /// A link whose other end is played by the test.
  void link_by_hand() {
    auto [near_end, far_end] = sockets();
    hand_ = std::move(far_end);
    local_->add_incoming("there", {std::move(near_end), "1-there"});
  }
  void send_raw(const std::string& bytes) {
    EXPECT_EQ(::send(hand_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL),
              static_cast<ssize_t>(bytes.size()));
    turn();
  }
  static std::string frame(FrameType type, std::uint32_t call, std::string_view body) {
    std::string out;
    {
      const FrameWriter writer(out, type, call);
      out += body;
    }
    return out;
  }
  static std::string result(std::uint32_t call, std::string_view json) {
    return frame(FrameType::result, call, std::string(5, '\0').append(json));
  }

  void turn() {
    for (int i = 0; i < 20; ++i) {
      loop_.poll();
      near_.executor.run_ready();
      far_.executor.run_ready();
    }
  }
  void until(const std::function<bool()>& met) {
    for (int i = 0; i < 100'000 && !met(); ++i) turn();
    EXPECT_TRUE(met());
  }
  /// Advances the clock in steps, so that the loop's timers run.
  void pass(std::chrono::milliseconds time) {
    for (; time > 0ms; time -= 500ms) {
      near_.executor.advance(500ms);
      far_.executor.advance(500ms);
      turn();
    }
  }

  std::uint64_t send(Waiter& waiter, std::string_view path, std::string_view params = {}, bool items = false,
                     std::string_view node = "there") {
    RemoteCall call;
    call.path = path;
    call.params = params;
    call.caller = caller_;
    call.options.trace = {1, 2};
    call.deadline_ns = (near_.clock.now() + 600s).time_since_epoch().count();
    call.options.wants_items = items;
    waiter.links = &*local_;
    return waiter.id = local_->send(node, call, waiter);
  }
  std::string response_of(std::string_view path, std::string_view params = {}) {
    Waiter waiter;
    send(waiter, path, params);
    until([&] { return waiter.ends > 0; });
    return waiter.response;
  }
  void stand(PeerHealth standing) {
    local_->update_health([standing](std::string_view, std::string_view) { return standing; });
  }

  FakeNode near_{8192}, far_{8192};
  Loop loop_{near_.clock, nullptr};
  FakeService<LinkedStore> store_{far_.registry, far_.runner, far_.log, "store"};
  CallerPtr caller_ = FakeNode::request("a/b").caller;
  std::vector<std::pair<std::string, Connected>> connects_;
  std::vector<std::string> suspected_;
  bool accepts_ = true;
  UniqueFd hand_;
  std::optional<PeerLinks> local_, remote_;
};

TEST_F(PeerLinksTest, a_call_opens_a_link_that_the_next_call_reuses) {
  EXPECT_EQ(response_of("store/add", "[1,2]"), "ok 3");
  EXPECT_EQ(response_of("store/add", R"({"a":3,"b":4})"), "ok 7");
  EXPECT_EQ(local_->stats().opened, 1U);
  EXPECT_EQ(local_->stats().links, 1U);
  EXPECT_GT(local_->stats().bytes_in, 0U);
}

TEST_F(PeerLinksTest, user_and_trace_arrive_on_the_other_node) {
  EXPECT_EQ(response_of("store/who"),
            R"(ok {"user":"alice","node":"here","trace":"00000000000000010000000000000002"})");
}

TEST_F(PeerLinksTest, both_nodes_send_calls_on_the_same_link) {
  EXPECT_EQ(response_of("store/add", "[1,2]"), "ok 3");
  const FakeService<LinkedStore> local_store(near_.registry, near_.runner, near_.log, "store");
  Waiter waiter;
  RemoteCall call;
  call.path = "store/add";
  call.params = "[5,6]";
  call.caller = caller_;
  call.deadline_ns = (near_.clock.now() + 5s).time_since_epoch().count();
  remote_->send("here", call, waiter);
  until([&] { return waiter.ends > 0; });
  EXPECT_EQ(waiter.response, "ok 11");
  EXPECT_EQ(remote_->stats().links, 1U);
}

TEST_F(PeerLinksTest, each_of_a_thousand_parallel_calls_gets_its_own_response) {
  std::vector<Waiter> waiters(1000);
  for (std::size_t i = 0; i < waiters.size(); ++i)
    send(waiters[i], "store/add", "[" + std::to_string(i) + ",0]");
  until([&] { return std::ranges::all_of(waiters, [](const Waiter& waiter) { return waiter.ends == 1; }); });
  for (std::size_t i = 0; i < waiters.size(); ++i) EXPECT_EQ(waiters[i].response, "ok " + std::to_string(i));
}

TEST_F(PeerLinksTest, calls_over_the_limit_of_a_node_are_refused_until_others_have_ended) {
  std::vector<Waiter> waiters(PeerLinks::max_calls_per_node);
  for (Waiter& waiter : waiters) send(waiter, "store/nap");
  Waiter late;
  send(late, "store/add", "[1,2]");
  until([&] { return late.ends > 0; });
  EXPECT_EQ(late.why(), "overloaded  not sent");
  waiters[0].cancel();
  turn();
  EXPECT_EQ(response_of("store/add", "[1,2]"), "ok 3");
}

TEST_F(PeerLinksTest, calls_on_a_lost_connection_fail_as_possibly_executed) {
  Waiter one, two;
  send(one, "store/nap");
  send(two, "store/nap");
  until([&] { return store_.object().begun == 2; });
  remote_->stop();
  until([&] { return two.ends > 0; });
  EXPECT_EQ(one.why(), "node_unreachable connection_lost sent");
  EXPECT_EQ(suspected_, std::vector<std::string>{"there"});
  EXPECT_EQ(local_->stats().broken, 1U);
}

TEST_F(PeerLinksTest, calls_whose_connection_is_refused_fail_as_not_sent) {
  accepts_ = false;
  Waiter one, two;
  send(one, "store/add", "[1,2]");
  send(two, "store/add", "[1,2]");
  ASSERT_EQ(connects_.size(), 1U);
  finish_connect(Error(Errc::node_unreachable, "connection refused"));
  EXPECT_EQ(one.why(), "node_unreachable refused not sent");
  EXPECT_EQ(two.ends, 1);
  accepts_ = true;
  EXPECT_EQ(response_of("store/add", "[1,2]"), "ok 3");
}

TEST_F(PeerLinksTest, connecting_is_retried_for_2_s_if_the_other_node_does_not_know_this_one_yet) {
  accepts_ = false;
  const Error unknown(Errc::forbidden,
                      "the node that signed this request's token is not a live member of the cluster");
  Waiter waiter;
  send(waiter, "store/add", "[1,2]");
  finish_connect(unknown);
  EXPECT_EQ(waiter.ends, 0);
  pass(500ms);
  finish_connect();
  until([&] { return waiter.ends > 0; });
  EXPECT_EQ(waiter.response, "ok 3");

  send(waiter, "store/add", "[1,2]", false, "stranger");
  for (int attempt = 0; attempt < 4; ++attempt) {
    finish_connect(unknown);
    EXPECT_EQ(waiter.ends, 1);
    pass(500ms);
  }
  finish_connect(unknown);
  EXPECT_EQ(waiter.why(), "node_unreachable refused not sent");
}

TEST_F(PeerLinksTest, a_call_cancelled_while_connecting_is_never_sent) {
  accepts_ = false;
  Waiter gone, stays;
  send(gone, "store/nap");
  send(stays, "store/add", "[1,2]");
  gone.cancel();
  finish_connect();
  until([&] { return stays.ends > 0; });
  EXPECT_EQ(stays.response, "ok 3");
  EXPECT_EQ(gone.ends, 0);
  EXPECT_EQ(store_.object().begun, 0);
}

TEST_F(PeerLinksTest, the_callback_of_a_lost_call_may_cancel_others_and_call_again) {
  Waiter one, two, retry;
  send(one, "store/nap");
  send(two, "store/nap");
  until([&] { return store_.object().begun == 2; });
  one.then = [&] {
    two.cancel();
    send(retry, "store/add", "[1,2]");
  };
  remote_->stop();
  remote_.emplace(loop_, PeerLink::Identity{"there", "1"}, far_.rpc, far_.log,
                  PeerLinks::Hooks{[](const std::string&, Connected) {}, [](const std::string&) {}});
  until([&] { return retry.ends > 0; });
  EXPECT_EQ(retry.response, "ok 3");
  EXPECT_EQ(two.ends, 0);
}

TEST_F(PeerLinksTest, calls_to_a_dead_node_fail_at_once) {
  Waiter waiter;
  send(waiter, "store/nap");
  until([&] { return store_.object().begun == 1; });
  stand(PeerHealth::gone);
  EXPECT_EQ(waiter.why(), "node_unreachable node_died sent");
  turn();
  EXPECT_EQ(local_->stats().links, 0U);
}

TEST_F(PeerLinksTest, after_a_change_of_address_calls_use_a_new_link) {
  for (const char* const moved : {"there", "here"}) {
    Waiter waiter;
    const int begun = store_.object().begun;
    send(waiter, "store/nap");
    until([&] { return store_.object().begun > begun; });
    local_->address_changed("elsewhere");
    EXPECT_EQ(waiter.ends, 0);
    local_->address_changed(moved);
    EXPECT_EQ(waiter.why(), "node_unreachable connection_lost sent");
    EXPECT_EQ(response_of("store/add", "[1,2]"), "ok 3");
  }
  EXPECT_EQ(local_->stats().opened, 3U);
}

TEST_F(PeerLinksTest, calls_do_not_wait_for_a_connection_to_an_old_address) {
  accepts_ = false;
  Waiter waiter;
  send(waiter, "store/add", "[1,2]");
  local_->address_changed("there");
  ASSERT_EQ(connects_.size(), 2U);
  std::swap(connects_.front(), connects_.back());
  finish_connect();
  until([&] { return waiter.ends > 0; });
  EXPECT_EQ(waiter.response, "ok 3");
  finish_connect(Error(Errc::timeout, "did not answer"));
  EXPECT_EQ(local_->stats().links, 1U);
  EXPECT_EQ(local_->stats().connecting, 0U);
}

TEST_F(PeerLinksTest, calls_to_a_stalled_node_fail_after_5_s_and_late_responses_are_ignored) {
  link_by_hand();
  Waiter old, next;
  const std::uint64_t id = send(old, "store/nap");
  stand(PeerHealth::stalled);
  pass(4s);
  EXPECT_EQ(old.ends, 0);
  pass(2s);
  EXPECT_EQ(old.why(), "unavailable node_stalled sent");
  EXPECT_NE(send(next, "store/nap"), id) << "that node knows the number as another call";
  send_raw(result(static_cast<std::uint32_t>(id), "1"));
  EXPECT_EQ(next.ends, 0);
  pass(10s);
  EXPECT_EQ(next.ends, 0) << "a call to a named node waits until its deadline";
  EXPECT_EQ(local_->stats().links, 1U) << "its own message shows that it is alive";
}

TEST_F(PeerLinksTest, a_node_that_owes_a_response_is_pinged_and_then_considered_lost) {
  link_by_hand();
  Waiter waiter;
  send(waiter, "store/nap");
  pass(7s);
  EXPECT_EQ(waiter.ends, 0);
  send_raw(frame(FrameType::pong, 0, ""));
  pass(9s);
  EXPECT_EQ(waiter.ends, 0);
  pass(4s);
  EXPECT_EQ(waiter.why(), "node_unreachable connection_lost sent");
}

TEST_F(PeerLinksTest, a_node_that_stops_gets_no_new_calls_and_finishes_running_ones) {
  link_by_hand();
  Waiter runs, late;
  const std::uint64_t id = send(runs, "store/nap");
  send_raw(frame(FrameType::go_away, 0, ""));
  send(late, "store/add", "[1,2]");
  turn();
  EXPECT_EQ(late.why(), "draining  not sent");
  send_raw(result(static_cast<std::uint32_t>(id), "5"));
  EXPECT_EQ(runs.response, "ok 5");
  hand_.reset();
  turn();
  EXPECT_TRUE(suspected_.empty()) << "it had said so";
  EXPECT_EQ(response_of("store/add", "[1,2]"), "ok 3") << "by a new link, which has not said so";
}

TEST_F(PeerLinksTest, items_arrive_as_the_reader_consumes_them) {
  Waiter reader;
  const std::uint64_t id = send(reader, "store/count", "[100]", true);
  until([&] { return reader.items.size() == RemoteCaller::initial_credit; });
  turn();
  EXPECT_EQ(reader.items.size(), 64U);
  local_->grant_items(id, 36);
  until([&] { return reader.items.size() == 100; });
  EXPECT_EQ(reader.ends, 0);
  local_->grant_items(id, 1);
  until([&] { return reader.ends > 0; });
  EXPECT_EQ(reader.response, "ok null");
}

TEST_F(PeerLinksTest, items_sent_without_credit_close_the_link) {
  link_by_hand();
  Waiter plain;
  const std::uint64_t id = send(plain, "store/add", "[1,2]");
  send_raw(frame(FrameType::item, static_cast<std::uint32_t>(id), "1"));
  EXPECT_TRUE(plain.items.empty());
  EXPECT_EQ(plain.why(), "node_unreachable connection_lost sent");
  link_by_hand();
  Waiter reader;
  const auto stream = static_cast<std::uint32_t>(send(reader, "store/count", "[1]", true));
  std::string flood;
  for (int i = 0; i < 65; ++i) flood += frame(FrameType::item, stream, "1");
  send_raw(flood);
  EXPECT_EQ(reader.items.size(), 64U);
  EXPECT_EQ(reader.ends, 1);
}

TEST_F(PeerLinksTest, what_does_not_fit_into_memory_ends_its_call_and_not_the_link) {
  link_by_hand();
  MemoryBudget::process().set_limit(70'000);
  Waiter large, stream, next;
  const std::string text = '"' + std::string(100'000, 'x') + '"';
  const auto id = [](std::uint64_t call) { return static_cast<std::uint32_t>(call); };
  send_raw(result(id(send(large, "store/add", "[1,2]")), text));
  EXPECT_EQ(large.why(), "too_large memory sent");
  send_raw(frame(FrameType::item, id(send(stream, "store/count", "[1]", true)), text));
  EXPECT_EQ(stream.why(), "too_large memory");
  send_raw(result(id(send(next, "store/add", "[1,2]")), "3"));
  EXPECT_EQ(next.response, "ok 3");
  EXPECT_EQ(local_->stats().links, 1U);
  MemoryBudget::process().set_limit(std::numeric_limits<std::size_t>::max());
}

TEST_F(PeerLinksTest, responses_to_unknown_calls_and_unknown_frames_are_ignored) {
  link_by_hand();
  Waiter waiter;
  const auto id = static_cast<std::uint32_t>(send(waiter, "store/add", "[1,2]"));
  send_raw(result(0, "1") + result(id + 1, "1") + result(0xffffffff, "1") +
           frame(static_cast<FrameType>(99), id, "?") +
           frame(FrameType::progress, id, R"({"value":[],"text":1})") +
           frame(FrameType::progress, id, "nonsense"));
  EXPECT_EQ(waiter.ends + waiter.progress, 0);
  send_raw(result(id, "5") + result(id, "6"));
  EXPECT_EQ(waiter.response, "ok 5");
  EXPECT_EQ(waiter.ends, 1);
}

TEST_F(PeerLinksTest, an_unreadable_response_fails_only_its_call) {
  link_by_hand();
  Waiter one, two, three;
  const auto first = static_cast<std::uint32_t>(send(one, "a/b"));
  const auto second = static_cast<std::uint32_t>(send(two, "a/b"));
  const auto third = static_cast<std::uint32_t>(send(three, "a/b"));
  send_raw(result(first, "{") + frame(FrameType::result, second, "x") + frame(FrameType::error, third, "[]"));
  for (const Waiter* waiter : {&one, &two, &three}) EXPECT_EQ(waiter->why(), "internal ");
  EXPECT_EQ(local_->stats().links, 1U);
}

TEST_F(PeerLinksTest, an_invalid_frame_length_closes_the_link) {
  link_by_hand();
  Waiter waiter;
  send(waiter, "a/b");
  send_raw("\xff\xff\xff\xff");
  EXPECT_EQ(waiter.why(), "node_unreachable connection_lost sent");
  EXPECT_EQ(local_->stats().links, 0U);
}

TEST_F(PeerLinksTest, a_connection_that_ends_inside_a_frame_is_handled) {
  link_by_hand();
  Waiter waiter;
  const auto id = static_cast<std::uint32_t>(send(waiter, "a/b"));
  send_raw(result(id, "12345").substr(0, 12));
  EXPECT_EQ(waiter.ends, 0);
  hand_.reset();
  turn();
  EXPECT_EQ(waiter.why(), "node_unreachable connection_lost sent");
}

TEST_F(PeerLinksTest, a_call_too_large_for_a_frame_fails_alone) {
  Waiter runs, large, odd;
  send(runs, "store/nap");
  until([&] { return store_.object().begun == 1; });
  send(large, "store/add", std::string(max_document_size + 1, ' '));
  send(odd, std::string(300, 'x') + "/y");
  turn();
  EXPECT_EQ(large.why(), "too_large ");
  EXPECT_EQ(odd.why(), "method_not_found ");
  EXPECT_EQ(runs.ends, 0);
}

TEST_F(PeerLinksTest, an_error_detail_that_is_not_an_object_can_be_extended) {
  Waiter waiter;
  send(waiter, "store/wrong");
  until([&] { return waiter.ends > 0; });
  EXPECT_EQ(Error(Errc::conflict, "no", waiter.detail).with("node_id", "there").detail()["node_id"],
            Value("there"));
}

TEST_F(PeerLinksTest, a_limited_number_of_links_is_opened_at_once) {
  accepts_ = false;
  std::vector<Waiter> waiters(40);
  for (std::size_t i = 0; i < waiters.size(); ++i)
    send(waiters[i], "store/add", "[1,2]", false, "web-" + std::to_string(i));
  EXPECT_EQ(connects_.size(), PeerLinks::max_connecting);
  waiters[16].cancel();
  std::vector<std::string> attempted;
  while (!connects_.empty()) {
    EXPECT_LE(connects_.size(), PeerLinks::max_connecting);
    attempted.push_back(connects_.front().first);
    finish_connect(Error(Errc::node_unreachable, "no"));
  }
  EXPECT_EQ(attempted.size(), 39U);
  EXPECT_EQ(std::ranges::count(attempted, "web-16"), 0) << "no call needs it any more";
  EXPECT_EQ(std::ranges::count(waiters, 1, &Waiter::ends), 39);
}

TEST_F(PeerLinksTest, stopping_fails_all_pending_calls_and_opens_no_new_links) {
  accepts_ = false;
  Waiter connecting, late;
  send(connecting, "store/add", "[1,2]");
  local_->stop();
  EXPECT_EQ(connecting.why(), "node_unreachable refused not sent");
  finish_connect();
  turn();
  EXPECT_EQ(local_->stats().links, 0U);
  send(late, "store/add", "[1,2]");
  EXPECT_EQ(late.ends, 0) << "never inside the call";
  turn();
  EXPECT_EQ(late.why(), "node_unreachable refused not sent");
}

TEST_F(PeerLinksTest, when_drained_runs_once_no_calls_of_other_nodes_are_running) {
  Waiter waiter;
  send(waiter, "store/nap");
  until([&] { return store_.object().begun == 1; });
  bool served = false;
  remote_->send_go_away();
  remote_->when_drained([&] { served = true; });
  pass(1s);
  EXPECT_FALSE(served);
  waiter.cancel();
  pass(1s);
  EXPECT_TRUE(served);
}

TEST_F(PeerLinksTest, can_be_destroyed_while_calls_run_in_both_directions) {
  Waiter waiter;
  send(waiter, "store/nap");
  until([&] { return store_.object().begun == 1; });
  waiter.links = nullptr;
  remote_.reset();
  local_.reset();
  turn();
  EXPECT_EQ(store_.runtime().waiting(), 0);
}

}  // namespace
}  // namespace p2p
