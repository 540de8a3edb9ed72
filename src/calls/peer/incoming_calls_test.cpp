#include "peer/incoming_calls.hpp"

#include <limits>
#include <optional>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "testing/fake_node.hpp"

namespace p2p {
namespace {

using namespace std::chrono_literals;

struct ServedStore : BaseService {
  SERVICE_METHOD(add, (a, b), public = true, role = "viewer");
  int add(int a, int b) { return a + b; }
  SERVICE_METHOD(hidden, (), role = "viewer");
  void hidden() {}
  SERVICE_METHOD(work, (), public = true);
  void work() {}
  SERVICE_METHOD(reboot, (), public = true, role = "admin");
  void reboot() {}
  SERVICE_METHOD(nap, (), public = true, role = "viewer", timeout = 600);
  Task<> nap() {
    ++begun;
    try {
      co_await sleep(500_s);
    } catch (const Error& error) {
      ended = errc_name(error.code());
      throw;
    }
  }
  SERVICE_METHOD(count, (to), public = true, role = "viewer", stream = true);
  Stream<int> count(int to) {
    for (int i = 1; i <= to; ++i) {
      produced = i;
      co_yield i;
    }
  }
  SERVICE_METHOD(text, (size), public = true, role = "viewer");
  std::string text(std::int64_t size) { return std::string(static_cast<std::size_t>(size), 'x'); }
  SERVICE_METHOD(texts, (size), public = true, role = "viewer", stream = true);
  Stream<std::string> texts(std::int64_t size) { co_yield std::string(static_cast<std::size_t>(size), 'x'); }
  SERVICE_METHOD(pages, (), public = true, role = "viewer", stream = true);
  Stream<std::string> pages() {
    for (produced = 1; produced <= 10; ++produced) co_yield std::string(1024 * 1024, 'x');
  }
  SERVICE_METHOD(copy, (), public = true, role = "viewer");
  Task<> copy() {
    co_await progress(0.25, "first");
    co_await progress(0.5, "second");
    co_await progress(std::numeric_limits<double>::quiet_NaN(), "of nothing");
    co_await sleep(1_s);
  }
  /// An error as from a call to a third node that was unreachable.
  SERVICE_METHOD(asks_further, (), public = true, role = "viewer");
  void asks_further() {
    throw Error(Errc::draining, "web-3 takes no new calls", Value{{"sent", false}, {"x", 1}});
  }

  int begun = 0, produced = 0;
  std::string ended;
};

class IncomingCallsTest : public testing::Test, protected LinkOutput {
 protected:
  IncomingCallsTest() {
    calls_.emplace("node-2", Role::admin, node_.rpc, node_.executor, static_cast<LinkOutput&>(*this));
    define_caller(1, "ann", "viewer");
  }

  std::string& output() override { return out_; }
  void warn(const std::string& text) override { warning_ = text; }
  [[nodiscard]] std::size_t queued() const noexcept override { return queued_; }

  Result<void> take(FrameType type, std::uint32_t call, std::string_view body) {
    return calls_->handle_frame({.type = type, .id = call, .body = body});
  }
  void define_caller(std::uint32_t number, const std::string& subject, const std::string& role,
                     const std::string& more = {}) {
    EXPECT_TRUE(take(FrameType::caller, number,
                     R"({"subject":")" + subject + R"(","role":")" + role + "\"" + more + "}"));
  }
  Result<void> call(std::uint32_t id, std::string_view path, std::string_view params = {},
                    CallFrame frame = {}) {
    if (frame.options.timeout_ns == 0) frame.options.timeout_ns = 600'000'000'000;
    if (frame.caller == 0) frame.caller = 1;
    frame.path = path;
    frame.params = params;
    std::string body;
    frame.write(body);
    return take(FrameType::call, id, body);
  }
  /// The frames sent since the last call: "1 result 3; 2 error method_not_found; ".
  std::string take_responses() {
    node_.executor.run_ready();
    std::string all;
    const std::string bytes = std::exchange(out_, {});
    for (std::string_view rest = bytes; !rest.empty();) {
      const auto frame = read_frame(rest);
      if (!frame || !*frame) return all + "broken";
      rest.remove_prefix((*frame)->size);
      all += text_of(**frame) + "; ";
    }
    return all;
  }
  std::string text_of(const Frame& frame) {
    const std::string id = std::to_string(frame.id);
    if (frame.type == FrameType::result)
      return id + " result " + std::string(ResultFrame::read(frame.body)->json);
    if (frame.type == FrameType::item) return id + " item " + std::string(frame.body);
    if (frame.type == FrameType::progress) return id + " progress " + std::string(frame.body);
    const Value error = *json::parse(frame.body);
    last_detail_ = error["detail"];
    return id + " error " + error["code"].as_string();
  }
  void grant(std::uint32_t id, std::uint32_t items) {
    std::string body;
    put_u32(body, items);
    EXPECT_TRUE(take(FrameType::grant, id, body));
  }

  FakeNode node_{IncomingCalls::max_running + 1};
  FakeService<ServedStore> store_{node_.registry, node_.runner, node_.log, "store"};
  std::string out_, warning_;
  std::size_t queued_ = 0;
  Value last_detail_;
  std::optional<IncomingCalls> calls_;
};

TEST_F(IncomingCallsTest, a_response_has_the_id_of_its_call) {
  ASSERT_TRUE(call(7, "store/add", R"({"a":1,"b":2})"));
  ASSERT_TRUE(call(8, "store/add", R"([3,4])"));
  EXPECT_EQ(take_responses(), "7 result 3; 8 result 7; ");
  EXPECT_EQ(calls_->running(), 0U);
}

TEST_F(IncomingCallsTest, role_and_scopes_of_the_original_caller_are_checked) {
  define_caller(2, "bob", "operator");
  define_caller(3, "eve", "admin", R"(,"scopes":["rpc:other/*"])");
  ASSERT_TRUE(call(1, "store/work"));
  ASSERT_TRUE(call(2, "store/work", {}, {.caller = 2}));
  ASSERT_TRUE(call(3, "store/reboot", {}, {.caller = 2}));
  ASSERT_TRUE(call(4, "store/add", "[1,2]", {.caller = 3}));
  EXPECT_EQ(take_responses(), "1 error forbidden; 2 result null; 3 error forbidden; 4 error forbidden; ");
}

TEST_F(IncomingCallsTest, a_worker_s_link_speaks_for_an_operator_at_most) {
  calls_.emplace("node-2", Role::operator_, node_.rpc, node_.executor, static_cast<LinkOutput&>(*this));
  define_caller(1, "ann", "admin");
  define_caller(2, "bob", "viewer");
  ASSERT_TRUE(call(1, "store/work"));
  ASSERT_TRUE(call(2, "store/work", {}, {.caller = 2}));
  ASSERT_TRUE(call(3, "store/reboot"));
  EXPECT_EQ(take_responses(), "1 result null; 2 error forbidden; 3 error forbidden; ");
  EXPECT_TRUE(last_detail_["hint"].as_string().contains(
      "node-2 is a worker and cannot make calls with the admin role"))
      << json::dump(last_detail_);
}

TEST_F(IncomingCallsTest, a_method_that_is_not_public_looks_as_if_it_did_not_exist) {
  ASSERT_TRUE(call(1, "store/hidden"));
  ASSERT_TRUE(call(2, "store/nothing"));
  ASSERT_TRUE(call(3, "no path"));
  EXPECT_EQ(take_responses(),
            "1 error method_not_found; 2 error method_not_found; 3 error method_not_found; ");
}

TEST_F(IncomingCallsTest, calls_of_an_unknown_or_expired_caller_are_refused) {
  define_caller(4, "old", "admin", R"(,"expires":1000)");
  ASSERT_TRUE(call(1, "store/add", "[1,2]", {.caller = 9}));
  ASSERT_TRUE(call(2, "store/add", "[1,2]", {.caller = 4}));
  ASSERT_TRUE(take(FrameType::caller, 1, "nonsense"));
  ASSERT_TRUE(call(3, "store/add", "[1,2]"));
  EXPECT_EQ(take_responses(), "1 error unauthenticated; 2 error unauthenticated; 3 error unauthenticated; ");
}

TEST_F(IncomingCallsTest, a_caller_who_expired_elsewhere_only_by_the_clock_is_explained_at_both_ends) {
  const auto now =
      std::chrono::floor<std::chrono::seconds>(node_.executor.clock().wall().time_since_epoch()).count();
  define_caller(4, "ann", "viewer", fmt::format(R"(,"expires":{})", now - 20));
  define_caller(5, "eve", "viewer", fmt::format(R"(,"expires":{})", now - 300));
  ASSERT_TRUE(call(1, "store/add", "[1,2]", {.caller = 4}));
  EXPECT_EQ(take_responses(), "1 result 3; ") << "the other node accepts it as long";
  EXPECT_EQ(warning_, "");
  ASSERT_TRUE(call(2, "store/add", "[1,2]", {.caller = 5}));
  EXPECT_EQ(take_responses(), "2 error unauthenticated; ");
  EXPECT_EQ(warning_,
            "a call from node-2 was refused: the token of eve expired 300 s ago by the clock of this node; "
            "if it is still valid by the clock "
            "of node-2, one of the clocks is wrong: timedatectl");
}

TEST_F(IncomingCallsTest, an_invalid_call_frame_closes_the_link_and_invalid_parameters_fail_only_the_call) {
  EXPECT_FALSE(take(FrameType::call, 1, "short"));
  ASSERT_TRUE(call(1, "store/add", "{"));
  EXPECT_EQ(take_responses(), "1 error parse_error; ");
  ASSERT_TRUE(call(1, "store/nap"));
  EXPECT_FALSE(call(1, "store/nap")) << "the number of a call that runs";
  EXPECT_TRUE(take(FrameType::cancel, 99, "")) << "of a call that has ended already";
  EXPECT_TRUE(take(FrameType::grant, 1, "x"));
}

TEST_F(IncomingCallsTest, a_cancelled_call_gets_a_response_and_its_method_is_cancelled) {
  ASSERT_TRUE(call(1, "store/nap"));
  EXPECT_EQ(take_responses(), "");
  EXPECT_EQ(calls_->running(), 1U);
  ASSERT_TRUE(take(FrameType::cancel, 1, ""));
  EXPECT_EQ(take_responses(), "1 error cancelled; ");
  EXPECT_EQ(calls_->running(), 0U);
  EXPECT_EQ(store_.object().ended, "cancelled");
}

TEST_F(IncomingCallsTest, the_deadline_is_passed_on) {
  ASSERT_TRUE(call(1, "store/nap", {}, {.options = {.timeout_ns = 2'000'000'000}}));
  node_.executor.advance(1900ms);
  EXPECT_EQ(take_responses(), "");
  node_.executor.advance(200ms);
  EXPECT_EQ(take_responses(), "1 error timeout; ");
}

TEST_F(IncomingCallsTest, a_stream_sends_no_more_items_than_it_has_credit_for) {
  ASSERT_TRUE(call(1, "store/count", "[190]", {.options = {.wants_items = true}}));
  const std::string first = take_responses();
  EXPECT_TRUE(first.starts_with("1 item 1; 1 item 2; ")) << first;
  EXPECT_TRUE(first.ends_with("1 item 64; ")) << first;
  grant(1, 2);
  EXPECT_EQ(take_responses(), "1 item 65; 1 item 66; ");
  grant(1, 0xffffffff);
  EXPECT_TRUE(take_responses().ends_with("1 item 130; ")) << "never more than 64";
  grant(1, 64);
  EXPECT_TRUE(take_responses().ends_with("1 item 190; 1 result null; "));
  EXPECT_EQ(calls_->running(), 0U);
}

TEST_F(IncomingCallsTest, large_items_need_credit_by_size) {
  ASSERT_TRUE(call(1, "store/pages", {}, {.options = {.wants_items = true}}));
  const auto pages = [this] { return std::exchange(out_, {}).size() / (1024 * 1024); };
  node_.executor.run_ready();
  EXPECT_EQ(pages(), 4U);
  grant(1, 2);
  node_.executor.run_ready();
  EXPECT_EQ(pages(), 2U);
}

TEST_F(IncomingCallsTest, a_stream_waits_while_the_send_buffer_is_full) {
  queued_ = 64 * 1024;
  ASSERT_TRUE(call(1, "store/count", "[2]", {.options = {.wants_items = true}}));
  EXPECT_EQ(take_responses(), "");
  calls_->resume_streams();
  EXPECT_EQ(take_responses(), "");
  queued_ = 0;
  calls_->resume_streams();
  EXPECT_EQ(take_responses(), "1 item 1; 1 item 2; 1 result null; ");
  calls_->resume_streams();
  EXPECT_EQ(take_responses(), "");
}

TEST_F(IncomingCallsTest, a_result_that_exceeds_the_send_buffer_is_refused_and_the_link_remains) {
  queued_ = IncomingCalls::max_queued_bytes + 1;
  ASSERT_TRUE(call(1, "store/text", "[3]"));
  EXPECT_EQ(take_responses(), "1 error overloaded; ");
}

TEST_F(IncomingCallsTest, a_stream_requested_without_items_is_returned_as_one_array) {
  ASSERT_TRUE(call(1, "store/count", "[3]"));
  EXPECT_EQ(take_responses(), "1 result [1,2,3]; ");
}

TEST_F(IncomingCallsTest, a_result_too_large_for_a_frame_fails_only_its_call) {
  const std::string size = "[" + std::to_string(max_document_size) + "]";
  ASSERT_TRUE(call(1, "store/text", size));
  EXPECT_EQ(take_responses(), "1 error too_large; ");
  ASSERT_TRUE(call(2, "store/texts", size, {.options = {.wants_items = true}}));
  EXPECT_EQ(take_responses(), "2 error too_large; ");
  EXPECT_EQ(calls_->running(), 0U);
}

TEST_F(IncomingCallsTest, progress_is_sent_once_a_turn_and_only_if_requested) {
  ASSERT_TRUE(call(1, "store/copy"));
  ASSERT_TRUE(call(2, "store/copy", {}, {.options = {.wants_progress = true}}));
  EXPECT_EQ(take_responses(), "2 progress {\"value\":0.5,\"text\":\"second\"}; ");
}

TEST_F(IncomingCallsTest, pending_progress_is_dropped_with_the_link) {
  ASSERT_TRUE(call(1, "store/copy", {}, {.options = {.wants_progress = true}}));
  calls_.reset();
  const std::size_t sent = out_.size();
  node_.executor.run_ready();
  EXPECT_EQ(out_.size(), sent);
}

TEST_F(IncomingCallsTest, running_calls_are_cancelled_when_the_link_closes) {
  ASSERT_TRUE(call(1, "store/nap"));
  ASSERT_TRUE(call(2, "store/nap"));
  ASSERT_TRUE(call(3, "store/count", "[100]", {.options = {.wants_items = true}}));
  node_.executor.run_ready();
  calls_.reset();
  node_.executor.run_ready();
  EXPECT_EQ(store_.object().ended, "cancelled");
  EXPECT_EQ(store_.runtime().waiting(), 0);
}

TEST_F(IncomingCallsTest, sent_is_false_only_if_this_node_refused_the_call) {
  ASSERT_TRUE(call(1, "store/asks_further"));
  EXPECT_EQ(take_responses(), "1 error draining; ");
  EXPECT_EQ(last_detail_, (Value{{"sent", true}, {"x", 1}}))
      << "a third node has refused, after the method had begun";
  node_.rpc.set_draining(true);
  ASSERT_TRUE(call(2, "store/add", "[1,2]"));
  EXPECT_EQ(take_responses(), "2 error draining; ");
  EXPECT_EQ(last_detail_["sent"], Value(false));
}

TEST_F(IncomingCallsTest, calls_over_the_limit_of_a_link_are_refused) {
  for (std::uint32_t id = 1; id <= IncomingCalls::max_running; ++id) ASSERT_TRUE(call(id, "store/nap"));
  EXPECT_EQ(take_responses(), "");
  ASSERT_TRUE(call(5000, "store/add", "[1,2]"));
  EXPECT_EQ(take_responses(), "5000 error overloaded; ");
  EXPECT_EQ(last_detail_["sent"], Value(false));
}

}  // namespace
}  // namespace p2p
