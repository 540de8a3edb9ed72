#include "net/loop/signals.hpp"

#include <signal.h>

#include <boost/asio/basic_signal_set.hpp>

#include "net/loop/native.hpp"

namespace p2p {

namespace asio = boost::asio;

struct Signals::Impl : std::enable_shared_from_this<Impl> {
  Impl(Loop& loop, std::move_only_function<void(int)> handler_in)
      : signals(loop.native().io.get_executor()), handler(std::move(handler_in)) {}

  void wait() {
    signals.async_wait([self = shared_from_this()](const boost::system::error_code& error, int number) {
      if (error || self->stopped) return;
      self->wait();
      self->handler(number);
    });
  }

  asio::basic_signal_set<LoopExecutor> signals;
  std::move_only_function<void(int)> handler;
  sigset_t handled_signals{}, previous_mask{};  // `previous_mask`: of the creating thread
  bool blocks_signals = false, stopped = false;
};

Signals::Signals(Loop& loop, std::initializer_list<int> numbers, std::move_only_function<void(int)> handler,
                 SignalDelivery delivery)
    : impl_(std::make_shared<Impl>(loop, std::move(handler))) {
  ::sigemptyset(&impl_->handled_signals);
  for (const int number : numbers) {
    impl_->signals.add(number);
    ::sigaddset(&impl_->handled_signals, number);
  }
  impl_->wait();
  impl_->blocks_signals = delivery == SignalDelivery::loop_thread_only;
  if (!impl_->blocks_signals) return;
  ::pthread_sigmask(SIG_BLOCK, &impl_->handled_signals, &impl_->previous_mask);
  loop.post([self = impl_] { ::pthread_sigmask(SIG_UNBLOCK, &self->handled_signals, nullptr); });
}

Signals::~Signals() {
  impl_->stopped = true;
  boost::system::error_code ignored;
  impl_->signals.cancel(ignored);
  impl_->signals.clear(ignored);
  if (impl_->blocks_signals) ::pthread_sigmask(SIG_SETMASK, &impl_->previous_mask, nullptr);
}

}  // namespace p2p
