// ReadWindow: the calls of system.read_command that are sent before the previous response has arrived, so that a distant
// machine does not wait a round trip for each. A response offers such reads in `ahead`.
//
// Each is an ordinary read, and its response is used only if it was asked from exactly where the reader is. Otherwise the
// window is emptied, so a wrong offer or a gap in the output costs time but no bytes.
//
// Threads: the main loop. Lifetime: destroying it cancels its calls.
#pragma once

#include <list>

#include "jobs/running/machine_call.hpp"

namespace p2p {

class ReadWindow {
 public:
  /// No further read is sent while so many bytes are asked of one machine, or of all machines of all jobs. A machine keeps
  /// twice its window after it was read, for when the responses are lost.
  static constexpr std::size_t max_bytes = std::size_t{3} << 20, max_bytes_of_all = std::size_t{32} << 20;

  /// `request` makes the call for these parameters. `on_response` may not use the window.
  ReadWindow(CommandCalls& calls, std::function<CallRequest(Value params)> request,
             std::function<void()> on_response)
      : calls_(calls), request_(std::move(request)), on_response_(std::move(on_response)) {}
  ReadWindow(const ReadWindow&) = delete;
  ReadWindow& operator=(const ReadWindow&) = delete;
  ~ReadWindow() { clear(); }

  /// Sends the first read of a command whose start is still on its way.
  void read_with_start(std::size_t bytes);
  /// Takes note of a response that has brought the reader `bytes` further in `time`.
  void note(const Value& item, std::uint64_t bytes, std::chrono::nanoseconds time);
  /// Sends the offered reads that fit. `position`: how far the reader has come.
  void fill(std::uint64_t position);
  /// The response that continues at `position`, if it has arrived.
  [[nodiscard]] std::optional<Result<Value>> take(std::uint64_t position);
  void clear();
  [[nodiscard]] bool is_empty() const { return reads_.empty(); }

 private:
  struct Offer {
    std::uint64_t after = 0, bytes = 0, next = 0;
  };
  struct Read final : RpcCall {
    void on_result(Result<Value> response) override;
    [[nodiscard]] std::string peer() const override { return "job"; }

    Offer offer;
    std::uint64_t position = 0;  // of the reader, at `sent_at`
    Instant sent_at{};
    const ReadWindow* window = nullptr;  // null once it is given up
    std::optional<Result<Value>> result;
  };

  void send(Offer offer, std::uint64_t position, Value params);
  void drop_oldest();

  CommandCalls& calls_;
  const std::function<CallRequest(Value)> request_;
  const std::function<void()> on_response_;
  std::list<Read> reads_;
  std::vector<Offer> offers_;
  std::size_t bytes_ = 0, limit_ = 0;
};

}  // namespace p2p
