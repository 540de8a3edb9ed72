#include "net/impl/poller.hpp"

#include <cerrno>
#include <new>
#include <system_error>

#include "base/memory/memory_budget.hpp"

namespace p2p {
namespace {

int make_epoll() {
  const int fd = ::epoll_create1(EPOLL_CLOEXEC);
  if (fd < 0) throw std::system_error(errno, std::generic_category(), "epoll_create1");
  return fd;
}

epoll_event event_for(std::uint32_t events, PollListener& listener) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = &listener;
  return event;
}

}  // namespace

Poller::Poller(Loop& loop) : epoll_(make_epoll()), watch_(loop, epoll_.get(), [this] { dispatch(); }) {}

bool Poller::add(int fd, std::uint32_t events, PollListener& listener) {
  auto event = event_for(events, listener);
  return ::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd, &event) == 0;
}

void Poller::change(int fd, std::uint32_t events, PollListener& listener) {
  auto event = event_for(events, listener);
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_MOD, fd, &event);
}

void Poller::remove(int fd, PollListener& listener) {
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
  for (int i = next_; i < count_; ++i) {
    auto& event = ready_[static_cast<std::size_t>(i)];  // packed: no reference to its members
    if (event.data.ptr == &listener) event.data.ptr = nullptr;
  }
}

/// Handles several batches in a row while many sockets are ready, which saves turns of the loop; then the
/// loop continues, and what is still ready is reported again.
void Poller::dispatch() {
  for (int handled = 0; handled < static_cast<int>(ready_.size()); handled += count_) {
    count_ = ::epoll_wait(epoll_.get(), ready_.data(), static_cast<int>(ready_.size()), 0);
    for (next_ = 0; next_ < count_;) {
      const auto event = ready_[static_cast<std::size_t>(next_++)];
      if (event.data.ptr == nullptr) continue;
      auto& listener = *static_cast<PollListener*>(event.data.ptr);
      try {
        listener.on_ready(event.events);
      } catch (const std::bad_alloc&) {  // the other sockets are still to be served
        MemoryBudget::process().count_refusal();
      }
    }
    if (count_ <= 1) break;  // with a single client another epoll_wait would find nothing
  }
  count_ = 0;
}

}  // namespace p2p
