// An attachment: raw bytes in the result or stream item of a built-in method, which links between nodes carry without
// encoding them (docs/protocol/peer-rpc.md). It is the last member of an object. JSON cannot hold it, so a method attaches
// bytes only when its caller has asked for that.
#pragma once

#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p::detail {

inline constexpr std::string_view attachment_member = "$attachment";

/// `object` must have all of its other members already.
inline void attach(Value& object, std::string bytes) { object.set(attachment_member, std::move(bytes)); }

/// Null when there is none.
[[nodiscard]] inline const std::string* attachment_of(const Value& value) {
  if (!value.is_object() || value.size() == 0) return nullptr;
  const Member& last = value.as_object().back();
  return last.first == attachment_member && last.second.is_string() ? &last.second.as_string() : nullptr;
}

/// A copy of an object that has an attachment, without it.
[[nodiscard]] inline Value without_attachment(const Value& value) {
  return Object(value.as_object().begin(), value.as_object().end() - 1);
}

}  // namespace p2p::detail
