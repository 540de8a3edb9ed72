#include "jobs/running/read_window.hpp"

#include <algorithm>

namespace p2p {
namespace {

constexpr std::size_t max_window_reads = 16;  // a task serves 32 requests at a time
constexpr std::size_t max_read_offers = 64;
/// The window holds what the network has lately carried in this time. More would delay the other calls on a slow link.
constexpr std::chrono::milliseconds window_time{1000};

}  // namespace

void ReadWindow::Read::on_result(Result<Value> response) {
  result = std::move(response);
  if (window != nullptr) window->on_response_();
}

/// It takes the place of an ordinary read and may wait for seconds, so it counts for no bytes.
void ReadWindow::read_with_start(std::size_t bytes) {
  send({}, 0, Value{{"max_bytes", bytes}, {"await_start", true}});
}

void ReadWindow::note(const Value& item, std::uint64_t bytes, std::chrono::nanoseconds time) {
  const auto carried = std::min<std::uint64_t>(bytes, 2 * max_bytes) * window_time.count() /
                       static_cast<std::uint64_t>(1 + time / std::chrono::milliseconds(1));
  limit_ = std::clamp<std::size_t>(carried, 1, max_bytes);
  offers_.clear();
  const Value& ahead = item["ahead"];
  for (std::size_t i = 0; ahead.is_array() && i < std::min(ahead.size(), max_read_offers); ++i) {
    const Offer offer{unsigned_in(ahead[i]["after"]), unsigned_in(ahead[i]["max_bytes"]),
                      unsigned_in(ahead[i]["next"])};
    if (offer.bytes > 0 && offer.bytes <= max_bytes && offer.next > offer.after) offers_.push_back(offer);
  }
}

void ReadWindow::fill(std::uint64_t position) {
  for (const Offer& offer : offers_) {
    if (bytes_ >= limit_ || calls_.bytes_read_ahead >= max_bytes_of_all || reads_.size() >= max_window_reads)
      return;
    if (offer.after == (reads_.empty() ? position : reads_.back().offer.next))
      send(offer, position, Value{{"max_bytes", offer.bytes}});
  }
}

void ReadWindow::send(Offer offer, std::uint64_t position, Value params) {
  CallRequest request = request_(std::move(params.set("after", offer.after)));
  Read& read = reads_.emplace_back();
  read.offer = offer;
  read.position = position;
  read.sent_at = calls_.loop.clock().now();
  read.window = this;
  bytes_ += offer.bytes;
  calls_.bytes_read_ahead += offer.bytes;
  calls_.peers.call(std::move(request), read);
}

std::optional<Result<Value>> ReadWindow::take(std::uint64_t position) {
  if (!reads_.empty() && reads_.front().offer.after != position) clear();
  if (reads_.empty()) return std::nullopt;
  Read& read = reads_.front();
  if (!read.result) return std::nullopt;
  Result<Value> result = std::exchange(*read.result, Value());
  if (result)
    note(*result, unsigned_in(std::as_const(*result)["next"]) - read.position,
         calls_.loop.clock().now() - read.sent_at);
  result ? drop_oldest() : clear();
  return result;
}

void ReadWindow::clear() {
  offers_.clear();
  while (!reads_.empty()) drop_oldest();
}

void ReadWindow::drop_oldest() {
  Read& read = reads_.front();
  read.window = nullptr;
  while (!read.result) calls_.peers.cancel(read);
  bytes_ -= read.offer.bytes;
  calls_.bytes_read_ahead -= read.offer.bytes;
  reads_.pop_front();
}

}  // namespace p2p
