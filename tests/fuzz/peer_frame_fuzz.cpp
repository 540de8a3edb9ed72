// The other end of a link may send anything. Decoded frames can be encoded again; each call gets one
// response, in whole frames; and nothing is left when the link closes.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/service.hpp>

#include "peer/incoming_calls.hpp"
#include "testing/fake_node.hpp"

namespace {

using namespace p2p;

void must(bool holds) {
  if (!holds) std::abort();
}

struct Store : BaseService {
  SERVICE_METHOD(add, (a, b), public = true, role = "viewer");
  int add(int a, int b) { return (a ^ b) & 0xff; }
  SERVICE_METHOD(nap, (), public = true, role = "viewer");
  Task<> nap() { co_await sleep(10_s); }
  SERVICE_METHOD(count, (), public = true, role = "viewer", stream = true);
  Stream<int> count() {
    for (int i = 0; i < 200; ++i) co_yield i;
  }
};

struct Output final : LinkOutput {
  std::string& output() override { return bytes; }
  [[nodiscard]] std::size_t queued() const noexcept override { return 0; }
  void warn(const std::string& /*text*/) override {}
  std::string bytes;
};

/// Each frame of `bytes`; whether they are frames to the end.
template <class Take>
bool each_frame(std::string_view bytes, Take take) {
  while (!bytes.empty()) {
    const auto frame = read_frame(bytes);
    if (!frame || !*frame) return false;
    must((*frame)->size <= bytes.size() && (*frame)->body.size() + 9 == (*frame)->size);
    if (!take(**frame)) return false;
    bytes.remove_prefix((*frame)->size);
  }
  return true;
}

void check_call(std::string_view body) {
  const auto call = CallFrame::read(body);
  if (!call) return;
  std::string again;
  call->write(again);
  const auto same = CallFrame::read(again);
  must(same && same->path == call->path && same->params == call->params && same->caller == call->caller &&
       same->options.trace == call->options.trace && same->options.timeout_ns == call->options.timeout_ns &&
       same->options.depth == call->options.depth);
}

void check_result(std::string_view body) {
  if (const auto result = ResultFrame::read(body))
    must(result->json.size() + ResultFrame::head_size == body.size());
}

void check_served(std::string_view bytes) {
  FakeNode node;
  FakeService<Store> store(node.registry, node.runner, node.log, "store");
  Output out;
  std::map<std::uint32_t, int> owed;  // responses
  std::optional<IncomingCalls> calls(std::in_place, "node-2", Role::admin, node.rpc, node.executor,
                                     static_cast<LinkOutput&>(out));
  (void)calls->handle_frame({FrameType::caller, 0, R"({"subject":"ann","role":"viewer"})", 0});
  each_frame(bytes, [&](const Frame& frame) {
    if (frame.type == FrameType::call) check_call(frame.body);
    const bool sound = calls->handle_frame(frame).has_value();
    if (frame.type == FrameType::call && sound) ++owed[frame.id];
    node.executor.turn();
    return sound;
  });
  node.executor.run_ready();
  calls.reset();
  node.executor.run_ready();
  must(store.runtime().waiting() == 0);
  must(each_frame(out.bytes, [&](const Frame& frame) {
    if (frame.type == FrameType::result || frame.type == FrameType::error) must(--owed[frame.id] >= 0);
    return true;
  }));
  for (const auto& [id, answers] : owed) must(answers == 0);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  check_call(bytes);
  check_result(bytes);
  check_served(bytes);
  return 0;
}
