// The key of etcd that names the writer, and the parts of requests that concern it. Its value is the writer's *term*: its node
// id, a space, and a random number.
//
// No I/O. Threads: any.
#pragma once

#include <string>
#include <string_view>

#include <p2p/detail/base64.hpp>

#include "store/store_mirror.hpp"

namespace p2p {

inline constexpr std::string_view writer_key = "writer";

/// The body of kv/range.
[[nodiscard]] inline Value writer_query() { return {{"key", detail::to_base64(writer_key)}}; }
/// From its response; empty before the documents have been imported.
[[nodiscard]] inline std::string term_in(const Value& response) {
  return etcd_bytes(response["kvs"][0]["value"]);
}

// Conditions of transactions.
[[nodiscard]] inline Value has_no_writer() {
  return writer_query().set("target", "MOD").set("mod_revision", "0");
}
[[nodiscard]] inline Value has_term(std::string_view term) {
  return writer_query().set("target", "VALUE").set("value", detail::to_base64(term));
}

}  // namespace p2p
