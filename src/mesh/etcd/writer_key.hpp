// The key of etcd that names the writer, and the parts of requests that concern it. Its value is the writer's *term*: its node
// id, a space, and a random number. The key writer/NODE has the term whose writer that coordinator rejects.
//
// No I/O. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <p2p/detail/base64.hpp>

#include "etcd/store_mirror.hpp"

namespace p2p {

inline constexpr std::string_view writer_key = "writer";

/// The body of kv/range.
[[nodiscard]] inline Value writer_query() { return {{"key", detail::to_base64(writer_key)}}; }
/// From its response; empty before the documents have been imported.
[[nodiscard]] inline std::string term_in(const Value& response) {
  return etcd_bytes(response["kvs"][0]["value"]);
}

/// As `writer_query`, with the objections after the term.
[[nodiscard]] inline Value writer_and_objections_query() {
  return writer_query().set("range_end", detail::to_base64(std::string(writer_key) + '0'));
}
/// From its response: the nodes that reject the present writer.
[[nodiscard]] inline std::vector<std::string> objectors_in(const Value& response) {
  std::vector<std::string> nodes;
  const Value& rows = response["kvs"];
  for (std::size_t i = 1; i < rows.size(); ++i)
    if (rows[i]["value"] == rows[0]["value"])
      nodes.push_back(etcd_bytes(rows[i]["key"]).erase(0, writer_key.size() + 1));
  return nodes;
}
/// The body of kv/put. An empty term withdraws the objection.
[[nodiscard]] inline Value objection_of(const std::string& node, std::string_view term) {
  return {{"key", detail::to_base64(std::string(writer_key) + '/' + node)},
          {"value", detail::to_base64(term)}};
}

// Conditions of transactions.
[[nodiscard]] inline Value has_no_writer() {
  return writer_query().set("target", "MOD").set("mod_revision", "0");
}
[[nodiscard]] inline Value has_term(std::string_view term) {
  return writer_query().set("target", "VALUE").set("value", detail::to_base64(term));
}

}  // namespace p2p
