#include "net/impl/async_socket.hpp"

#include <chrono>

#include <boost/asio/basic_waitable_timer.hpp>

namespace p2p {

/// The job waits for a timer that never expires. So the loop owns it like any other pending operation, and destroys it at its end.
void AsyncSocket::wait_in_memory(MemorySocket::Event event, Job job) {
  using Steady = std::chrono::steady_clock;
  using Timer = boost::asio::basic_waitable_timer<Steady, boost::asio::wait_traits<Steady>, LoopExecutor>;
  const LoopExecutor loop = descriptor_.get_executor();
  auto timer = std::make_unique<Timer>(loop, Steady::time_point::max());
  timer->async_wait(guard(std::move(job)));
  socket_.memory()->wait(event, [loop, timer = std::move(timer)]() mutable {
    boost::asio::post(loop, [due = std::move(timer)] { due->cancel(); });
  });
}

}  // namespace p2p
