#include <array>
#include <limits>

#include <p2p/context.hpp>
#include <p2p/detail/call_trace.hpp>
#include <p2p/error.hpp>
#include <time.h>

namespace p2p {
namespace {

struct RoleName {
  Role role;
  std::string_view name;
};
constexpr std::array role_names{
    RoleName{Role::none, "none"},   RoleName{Role::viewer, "viewer"}, RoleName{Role::operator_, "operator"},
    RoleName{Role::admin, "admin"}, RoleName{Role::node, "node"},
};

// The same clock as std::chrono::steady_clock, without including <chrono>.
std::int64_t steady_ns() noexcept {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  return static_cast<std::int64_t>(now.tv_sec) * 1'000'000'000 + now.tv_nsec;
}

std::string hex_text(std::uint64_t number, std::size_t digits) {
  std::string text(digits, '0');
  for (std::size_t i = digits; i-- > 0; number >>= 4) text[i] = "0123456789abcdef"[number & 15];
  return text;
}

}  // namespace

std::string_view role_name(Role role) noexcept {
  for (const RoleName& entry : role_names) {
    if (entry.role == role) return entry.name;
  }
  return "none";
}

Role role_of(std::string_view name) noexcept {
  for (const RoleName& entry : role_names) {
    if (entry.name == name) return entry.role;
  }
  return Role::none;
}

void Context::refuse_caller() {
  throw Error(Errc::method_failed,
              "caller: not available, because all callers share this method's cached results; set "
              "cache_scope = \"caller\" to cache a result for each caller");
}

Duration Context::remaining() const noexcept {
  if (deadline_ns == 0) return {std::numeric_limits<std::int64_t>::max()};
  const std::int64_t now = steady_ns();
  return {deadline_ns > now ? deadline_ns - now : 0};
}

std::string Context::trace_id() const { return hex_text(trace[0], 16) + hex_text(trace[1], 16); }

std::string Context::traceparent() const {
  const auto* call = static_cast<const detail::CallTrace*>(owner);
  if (call == nullptr || call->span == 0 || (trace[0] == 0 && trace[1] == 0)) return {};
  return "00-" + trace_id() + '-' + hex_text(call->span, 16) + '-' + hex_text(call->trace_flags, 2);
}

std::string Context::tracestate() const {
  const auto* call = static_cast<const detail::CallTrace*>(owner);
  return call == nullptr || call->trace_state == nullptr ? std::string() : *call->trace_state;
}

}  // namespace p2p
