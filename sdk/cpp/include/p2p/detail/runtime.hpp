// Runtime: the interface between a service and the node. The node creates one for each service object;
// libp2psdk.so and the services use no other symbol of the node. src/runtime/framework implements it for services in
// the node's process, p2p_service_host for those in a process of their own.
//
// The vtable is part of the ABI: new functions replace reserved ones, and none changes its place.
//
// Threads: the loop that the call runs on; `post`, `post_to`, `log_enabled`, `log` and `invalidate_results`
// from any.
#pragma once

#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <p2p/context.hpp>
#include <p2p/error.hpp>
#include <p2p/task.hpp>
#include <p2p/value.hpp>

namespace p2p {

enum class LogSeverity : int { trace, debug, info, warn, error };

struct LogField {
  std::string_view name;
  Value value;
};

namespace detail {

/// A copy of a service or method name without allocation. Names have at most 64 characters; a longer one is
/// truncated to 65 and so matches nothing.
class Name {
 public:
  Name(std::string_view text) noexcept
      : size_(static_cast<unsigned char>(text.size() < 65 ? text.size() : 65)) {  // NOLINT
    copy(text_, text.data(), size_);
  }
  /// Copies in the same units as it was written: a wider read right after the writes would stall until they
  /// are stored.
  Name(const Name& other) noexcept : size_(other.size_) { copy(text_, other.text_, size_); }
  Name& operator=(const Name& other) noexcept {
    if (this != &other) copy(text_, other.text_, size_ = other.size_);
    return *this;
  }
  [[nodiscard]] std::string_view view() const noexcept { return {text_, size_}; }

 private:
  /// Copies in units that may overlap. Faster than memcpy, whose call alone would cost more.
  static void copy(char* to, const char* from, unsigned size) noexcept {
    if (size >= 8) {
      for (unsigned i = 0; i + 8 < size; i += 8) __builtin_memcpy(to + i, from + i, 8);
      __builtin_memcpy(to + size - 8, from + size - 8, 8);
    } else if (size >= 4) {
      __builtin_memcpy(to, from, 4);
      __builtin_memcpy(to + size - 4, from + size - 4, 4);
    } else if (size > 0) {
      to[0] = from[0];
      to[size / 2] = from[size / 2];
      to[size - 1] = from[size - 1];
    }
  }

  unsigned char size_;
  char text_[65];  // NOLINT(cppcoreguidelines-pro-type-member-init): only size_ characters are read
};

/// A suspended coroutine and how to resume it. Lives in the coroutine's frame.
class Waiting {
 public:
  std::coroutine_handle<> waiter;
  Context* context = nullptr;
  Stop stopped = Stop::no;  ///< why it was resumed early
  bool is_call = false;     ///< this is a PendingCall: cancelling it cancels the called method
  // Used by the node only:
  std::uint64_t timer = 0;                ///< the timer that resumes the coroutine; 0: it does not wait
  void* owner = nullptr;                  ///< the Runtime that resumes it
  void (*interrupt)(Waiting&) = nullptr;  ///< resumes it soon; set `stopped` first
};

struct CallOptions {
  std::int64_t timeout_ns = 0;  ///< 0: the method's timeout and the caller's deadline apply
  bool idempotent = false;
  bool as_service = false;
};

/// The cached result of looking up a method by name. It is valid while the registry still has `version`; the
/// node compares that before it uses `entry`, which does not keep the method loaded. Only the node reads and
/// writes it, on any loop: `sequence` is odd during a write.
struct Resolved {
  Resolved() = default;
  Resolved(const Resolved&) noexcept {}  // a copy starts without a cached lookup
  Resolved& operator=(const Resolved&) noexcept { return *this; }

  std::uint32_t sequence = 0;
  std::uint64_t version = 0;
  const void* entry = nullptr;
};

/// The types of a typed call: if the method's are the same, the arguments are passed without conversion.
struct TypedShape {
  std::uint64_t fingerprint = 0;  ///< hash of types and parameter names (fingerprint.hpp)
  void (*to_value)(void* arguments, Value& out) = nullptr;  ///< moves the tuple into an object; throws Error
};

/// A pending call. Lives in the coroutine frame of its caller, which also owns the strings.
class PendingCall : public Waiting {
 public:
  PendingCall(std::string_view service_in, std::string_view method_in, std::string_view target_in,
              Value&& arguments_in, CallOptions options_in)
      : service(service_in),
        method(method_in),
        target(target_in),
        arguments(std::move(arguments_in)),
        options(options_in) {
    is_call = true;
  }
  std::string_view service, method;
  std::string_view target;  ///< the node that runs the method; empty: this one if possible
  /// Null for a normal call; else the options of a broadcast (broadcast.hpp), or `{"explain": true}`.
  const Value* broadcast_options = nullptr;
  Resolved* resolved = nullptr;
  Value arguments;
  CallOptions options;
  bool wants_items = false;       ///< reads a stream item by item
  bool as_values = true;          ///< set by the node: the result is in `result`, not in `*typed_result`
  bool reported_failure = false;  ///< set by the node: by its option failed_if the result means failure
  const TypedShape* typed = nullptr;
  void* typed_arguments = nullptr;  ///< a std::tuple
  void* typed_result = nullptr;     ///< a std::optional for the result or the item
  Value result;
  std::optional<Error> error;
  void* record = nullptr;  ///< used by the node only
};

/// Throws the call's error.
[[noreturn]] P2P_API void throw_error(PendingCall& call);

/// The value of a Counter or Gauge. Accessed atomically, from any thread.
struct Cell {
  std::int64_t value = 0;
};

/// With a timer's name appended, the gauge that tells the node how often that timer has failed in a row.
inline constexpr std::string_view timer_failures_gauge = "p2p_timer_failures:";

/// A timer of BaseService::every. Its address identifies it.
struct Timer {
  std::string_view name;
  std::int64_t interval_ns = 0;
};

class Runtime {
 public:
  // Calls. `start_call` returns the coroutine to resume: the called method, or the caller when the call has
  // already ended. The resumed caller then calls `finish_call`, which fills `result` or `error`. `drop_call`
  // cancels a call whose caller is destroyed.
  virtual std::coroutine_handle<> start_call(PendingCall& call, Context* parent,
                                             std::coroutine_handle<> caller) = 0;
  virtual void finish_call(PendingCall& call) = 0;
  virtual void drop_call(PendingCall& call) noexcept = 0;
  // Streams. `next_item` returns the coroutine to resume; the first one starts the call. The resumed reader
  // then calls `take_item`: true with an item in `result` or `*typed_result`, false at the end or with an
  // `error`.
  virtual std::coroutine_handle<> next_item(PendingCall& call, Context* parent,
                                            std::coroutine_handle<> reader) = 0;
  [[nodiscard]] virtual bool take_item(PendingCall& call) = 0;

  // Waiting. The coroutine is resumed after `after_ns` (the largest value: never), by `wake`, or when its
  // call is stopped; `stopped` then says why. `forget` must be called if its frame is destroyed before.
  virtual void wait(Waiting& waiting, std::int64_t after_ns) = 0;
  virtual void wake(Waiting& waiting) = 0;
  virtual void forget(Waiting& waiting) noexcept = 0;

  /// Runs `work` on a thread of the pool, then `done` on the loop. Returns false, and runs neither, when too
  /// many jobs are waiting.
  [[nodiscard]] virtual bool run_blocking(void (*work)(void*), void (*done)(void*), void* data) = 0;
  /// Runs `job` on the service's home loop.
  virtual void post(void (*job)(void*), void* data) = 0;
  /// Runs `task` in the background, under the service's own identity, until it ends or the service stops.
  virtual void spawn(std::string_view name, Task<> task) = 0;

  [[nodiscard]] virtual bool log_enabled(LogSeverity level) const noexcept = 0;
  virtual void log(LogSeverity level, std::string_view text, const LogField* fields, std::size_t count) = 0;

  /// Returns the service's counter or gauge `name`; creates it the first time.
  [[nodiscard]] virtual Cell& cell(std::string_view name, bool gauge) = 0;

  [[nodiscard]] virtual std::string_view node_id() const noexcept = 0;
  [[nodiscard]] virtual std::string_view node_version() const noexcept = 0;
  [[nodiscard]] virtual std::string data_dir() = 0;
  [[nodiscard]] virtual std::string_view status() const noexcept = 0;
  [[nodiscard]] virtual std::uint64_t generation() const noexcept = 0;
  [[nodiscard]] virtual double uptime_seconds() const noexcept = 0;
  [[nodiscard]] virtual std::string wall_time() const = 0;  ///< RFC 3339

  /// Invalidates cached results: `{"method":"a/b","params":...}`, `{"service":...}`, `{"tag":...}`, or an
  /// array of these; throws invalid_params for anything else. `everywhere`: on all nodes, not only on this
  /// one. Returns the affected methods of this node; empty when called from another thread, because it then
  /// takes effect later.
  virtual Value invalidate_results(const Value& results, bool everywhere) {
    (void)results, (void)everywhere;
    return {};
  }
  /// A timer calls this before each run. The node sets `held` while a new version of the service starts; the
  /// timer then asks again later. Otherwise it runs, and calls `end_timer_run`. Nodes up to 1.2.0 ignore both.
  virtual void begin_timer_run(bool& held) { (void)held; }
  virtual void end_timer_run() {}
  /// Called when a run begins and when it ends, so that the node notices one that hangs. Nodes up to 1.4.0 ignore it.
  virtual void note_timer(const Timer& /*timer*/, bool /*is_running*/) {}

  /// Returns the loop that the call with this context runs on, for `post_to`. A threadsafe method runs on the
  /// loop where its call arrived.
  [[nodiscard]] virtual void* loop_of(const Context& context) noexcept {
    (void)context;
    return nullptr;
  }
  virtual void post_to(void* loop, void (*job)(void*), void* data) {
    (void)loop;
    post(job, data);
  }

 protected:
  ~Runtime() = default;
};

}  // namespace detail
}  // namespace p2p
