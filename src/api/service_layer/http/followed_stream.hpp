// FollowedStream: a streamed response that lasts until the client disconnects, its token ends or the node
// stops. The derived class supplies the content, such as log lines or events.
//
// It writes while the connection's buffer has room and continues when there is room again, so a slow client
// costs no memory here.
//
// FollowedStreams owns the open streams of all kinds. A feature adds a kind by defining a StreamKind and a class
// derived from FollowedStream.
//
// Threads: its own loop.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/threads/executor.hpp"
#include "model/revocations.hpp"
#include "net/http_server/http_server.hpp"

namespace p2p {

/// Define each kind once, as an `inline constexpr` variable: it is identified by its address.
struct StreamKind {
  std::size_t max_streams;              ///< each may hold a connection forever
  std::string_view refusal;             ///< the error message at the limit; {} stands for `max_streams`
  const StreamKind* part_of = nullptr;  ///< its streams also count as streams of that kind
};

class FollowedStreams;

class FollowedStream : public HttpExchangeListener {
 public:
  enum class Format { ndjson, event_stream };

  FollowedStream(const FollowedStream&) = delete;
  FollowedStream& operator=(const FollowedStream&) = delete;
  virtual ~FollowedStream();

  /// Sends pending data, as long as the connection's buffer has room.
  void send_pending();

  void on_client_disconnected() final { finish(); }
  void on_server_stopping() final { end("node_stops"); }

 protected:
  FollowedStream(FollowedStreams& streams, const StreamKind& kind, HttpExchange& exchange, Format format)
      : streams_(streams), kind_(kind), exchange_(exchange), format_(format) {}

  enum class Next {
    piece,    ///< text was appended, perhaps none; call again
    nothing,  ///< nothing to send at the moment
    ended     ///< end() was called: this object no longer exists
  };
  /// Appends the next piece to `text`.
  virtual Next next(std::string& text) = 0;
  /// The stream has been added to FollowedStreams. Must not end it.
  virtual void on_added() {}
  /// The stream has been removed from FollowedStreams, and is destroyed next.
  virtual void on_removed() {}

  [[nodiscard]] Format format() const noexcept { return format_; }
  /// Appends one JSON object in the stream's format; `id` is the event's id, empty: none.
  void add_object(std::string_view event, std::string_view object, std::string_view id,
                  std::string& text) const;
  void send(std::string_view text) { exchange_.send(text); }
  /// Sends the reason and ends the stream, which destroys this object.
  void end(std::string_view why);

 private:
  friend class FollowedStreams;

  [[nodiscard]] bool is_of(const StreamKind& kind) const noexcept {
    return &kind_ == &kind || kind_.part_of == &kind;
  }
  void end_with_token(const Caller& caller);
  void finish();

  FollowedStreams& streams_;
  const StreamKind& kind_;
  HttpExchange& exchange_;
  const Format format_;
  bool blocked_ = false;
  Executor::TimerId expiry_ = 0;
  Revocations::Watch revocation_;
  std::string buffer_;
};

class FollowedStreams {
 public:
  /// An idle stream sends something so often: proxies close silent connections, and lost clients are noticed.
  static constexpr std::chrono::seconds keepalive_interval{15};

  struct Counts {
    std::uint64_t refused = 0;  ///< streams that admit() refused
    std::uint64_t missed = 0;   ///< items that slow clients missed
  };

  /// Both must outlive this object.
  FollowedStreams(Executor& executor, Revocations& revocations)
      : executor_(executor), revocations_(revocations) {}
  FollowedStreams(const FollowedStreams&) = delete;
  FollowedStreams& operator=(const FollowedStreams&) = delete;
  /// All connections must be closed before.
  ~FollowedStreams() { executor_.cancel(keepalive_timer_); }

  /// overloaded when the limit of `kind` is reached. Call it before the response begins.
  [[nodiscard]] Result<void> admit(const StreamKind& kind);
  /// Takes a stream whose response has begun. It ends when the token of `caller` expires or is revoked.
  void add(std::unique_ptr<FollowedStream> stream, const Caller& caller);

  [[nodiscard]] std::vector<FollowedStream*> open(const StreamKind& kind) const;
  [[nodiscard]] Counts counts(const StreamKind& kind) const;
  void count_missed(const StreamKind& kind, std::uint64_t items) { counts_[&kind].missed += items; }
  [[nodiscard]] Executor& executor() const noexcept { return executor_; }

  /// The object that all streams of `kind` read from, for kinds that need one. The first call constructs it from
  /// `args`, and it outlives the streams.
  template <class Feed, class... Args>
  [[nodiscard]] Feed& feed(const StreamKind& kind, Args&&... args) {
    std::shared_ptr<void>& kept = feeds_[&kind];
    if (kept == nullptr) kept = std::make_shared<Feed>(*this, std::forward<Args>(args)...);
    return *static_cast<Feed*>(kept.get());
  }

 private:
  friend class FollowedStream;

  void remove(FollowedStream& stream);
  void schedule_keepalives();

  Executor& executor_;
  Revocations& revocations_;
  Executor::TimerId keepalive_timer_ = 0;
  std::map<const StreamKind*, Counts> counts_;
  std::map<const StreamKind*, std::shared_ptr<void>> feeds_;
  std::vector<std::unique_ptr<FollowedStream>> streams_;
};

}  // namespace p2p
