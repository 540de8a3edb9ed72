// ForwardingLog: sends the log lines of a service to its node. Before the node has set the log level, lines
// go to stderr, which the node reads too.
//
// Threads: any; lines from other threads are first posted to the loop.
#pragma once

#include <functional>
#include <string>

#include <p2p/detail/runtime.hpp>

#include "base/log/log.hpp"
#include "base/threads/executor.hpp"

namespace p2p {

class ForwardingLog final : public Log {
 public:
  /// Called on the loop with the params of the notification `log` and the trace to which the line belongs.
  using Send = std::function<void(Value params, const LogTrace& trace)>;

  ForwardingLog(Executor& loop, const Clock& clock)
      : Log(LogLevel::info, Format::text, {}, &clock, 1), loop_(loop) {}

  void forward_to(Send send) { send_ = std::move(send); }

  void write_line(LogLevel level, std::string_view logger, std::string_view message, const LogField* fields,
                  std::size_t count) override {
    if (!send_) return Log::write_line(level, logger, message, fields, count);
    Value params{{"level", log_level_name(level)}, {"logger", logger}, {"message", message}};
    Value field_values;
    for (std::size_t i = 0; i < count; ++i) field_values.set(fields[i].name, fields[i].value);
    if (!field_values.is_null()) params.set("fields", std::move(field_values));
    const LogTrace trace = LogScope::current();
    if (loop_.on_loop()) return send_(std::move(params), trace);
    loop_.post([this, params = std::move(params), trace]() mutable { send_(std::move(params), trace); });
  }

 private:
  Executor& loop_;
  Send send_;
};

}  // namespace p2p
