#include "registry/running_work.hpp"

namespace p2p {
namespace {

constexpr int max_sample_attempts = 16;  // a blocked loop writes nothing, so one attempt is usually enough

}  // namespace

std::optional<RunningWork::Activity> RunningWork::sample() const {
  for (int i = 0; i < max_sample_attempts; ++i) {
    const std::uint64_t turn = sequence_.load(std::memory_order_acquire);
    const CallStats::Method* method = method_.load(std::memory_order_acquire);
    const TaskName* task = task_.load(std::memory_order_acquire);
    std::array<std::uint64_t, words> text{};
    for (std::size_t word = 0; word < words; ++word) text[word] = user_[word].load(std::memory_order_acquire);
    if (turn % 2 != 0 || sequence_.load(std::memory_order_relaxed) != turn) continue;
    if (method == nullptr && task == nullptr) return std::nullopt;
    std::string user(max_user_bytes, '\0');
    std::memcpy(user.data(), text.data(), max_user_bytes);
    user.resize(std::min(user.find('\0'), max_user_bytes));
    return Activity{method != nullptr ? method->service + '/' + method->method : *task, std::move(user)};
  }
  return std::nullopt;
}

}  // namespace p2p
