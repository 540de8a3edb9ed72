// Context: the caller, deadline and trace of the call that is running.
//
//   const Context& context = co_await this_call();
//   if (context.caller.role == Role::admin) ...
//
// Calls that a method makes inherit its deadline, trace and caller: an awaited Task gets the Context of the
// coroutine that awaits it.
//
// Threads: the loop that the call runs on; `cancelled()` from any.
// Lifetime: valid until the call ends.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <p2p/duration.hpp>
#include <p2p/value.hpp>

#ifdef __clang__
#if !__is_identifier(__declspec)
#define P2P_CHECKS_CALLER
#endif
#endif

namespace p2p {

/// What a caller may do: viewer < operator < admin. `none` (no identity) and `node` (another node of the
/// cluster) are outside that order.
enum class Role : std::uint8_t { none, viewer, operator_, admin, node };

[[nodiscard]] P2P_API std::string_view role_name(Role role) noexcept;  ///< "viewer", "operator", ...
[[nodiscard]] P2P_API Role role_of(std::string_view name) noexcept;    ///< `none` for an unknown name
/// Whether `role` is at least `least`. False when `role` is `none` or `node`.
[[nodiscard]] constexpr bool covers(Role role, Role least) noexcept {
  return role >= Role::viewer && role <= Role::admin && role >= least;
}

/// Why a call was stopped before its method had ended.
enum class Stop : std::uint8_t { no, cancelled, timeout };

namespace detail {
class Waiting;

/// Receives the progress reports of a call.
class ProgressListener {
 public:
  virtual void progressed(double value, std::string_view text) = 0;

 protected:
  ~ProgressListener() = default;
};
}  // namespace detail

class Context {
 public:
  struct Identity {
    std::string_view user;  ///< the original caller: a token's subject, or "service:<name>@<node>"
    Role role = Role::none;
    std::string_view node;  ///< the node that received the original request
  };
  /// The caller. In a method whose cached results are shared between callers, reading it throws method_failed. That takes
  /// clang's -fdeclspec, with which the node and the SDK's CMake files compile services. The layout is the same without.
#ifdef P2P_CHECKS_CALLER
  Identity unchecked_caller;
  __declspec(property(get = checked_caller, put = set_caller)) Identity caller;
  [[nodiscard]] const Identity& checked_caller() const {
    if (is_shared) refuse_caller();
    return unchecked_caller;
  }
  [[nodiscard]] Identity& checked_caller() {
    if (is_shared) refuse_caller();
    return unchecked_caller;
  }
  void set_caller(const Identity& identity) noexcept { unchecked_caller = identity; }
#else
  Identity caller;
#endif

  /// The deadline in nanoseconds of the steady clock; 0: none.
  std::int64_t deadline_ns = 0;
  /// Time until the deadline: never negative, the largest Duration without a deadline.
  [[nodiscard]] P2P_API Duration remaining() const noexcept;

  /// The service that made the call under its own identity; empty when the call was made for a user.
  /// Throws like `caller`.
  [[nodiscard]] std::string_view on_behalf_of_service() const {
    if (is_shared) refuse_caller();
    return service;
  }

  /// True once the caller has disconnected or cancelled the call, or the deadline has passed.
  [[nodiscard]] bool cancelled() const noexcept {
    return __atomic_load_n(&stop, __ATOMIC_RELAXED) != static_cast<std::uint8_t>(Stop::no);
  }

  /// 32 hexadecimal digits, as in the log and in the X-Trace-Id header of the response.
  [[nodiscard]] P2P_API std::string trace_id() const;
  /// The headers `traceparent` and `tracestate` (W3C Trace Context) for requests to other programs, which so become part
  /// of the call's trace. Empty outside of a call; `tracestate` also when the client sent none.
  [[nodiscard]] P2P_API std::string traceparent() const;
  [[nodiscard]] P2P_API std::string tracestate() const;

  // For the SDK and the node only.
  std::string_view service;
  std::uint64_t trace[2] = {0, 0};
  detail::Waiting* waiting = nullptr;  ///< what the call is suspended on; resumed when the call is cancelled
  void* owner = nullptr;               ///< the node's record of the call; begins with a detail::CallTrace
  detail::ProgressListener* listener = nullptr;  ///< null: the caller wants no progress
  std::uint8_t stop = 0;                         ///< a Stop; written on the loop, read by any thread
  std::uint8_t depth = 0;                        ///< number of nested calls, counted across nodes
  bool is_shared = false;                        ///< the result is cached for all callers

 private:
  [[noreturn]] P2P_API static void refuse_caller();
};

}  // namespace p2p
