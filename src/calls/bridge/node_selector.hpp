// NodeSelector: selects nodes by id or glob, role, label, tag, service and state. Lists use it as a filter,
// broadcasts to choose nodes.
//
// A node must match all kinds that are given. Of several ids, roles, services or states one must match, of
// several labels or tags all. A leading `!` excludes an id, a label or a tag.
//
// Users may also write ranges (name_ranges.hpp), upper case and host names. `resolved` rewrites these to ids and globs,
// and `matches` knows only those. A resolved selector therefore means the same to nodes of every release, and is the one
// to store.
//
// Pure. Threads: any.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "model/node_row.hpp"

namespace p2p {

struct NodeSelector {
  static constexpr std::size_t max_terms = 4096;  ///< values of each kind
  std::vector<std::string> nodes{}, roles{}, tags{}, services{}, status{}, labels{};
  /// The ids of the nodes whose facts meet the conditions of `where`. If it is set, no other node matches.
  std::optional<std::set<std::string, std::less<>>> among{};

  /// invalid_request for an unknown role or status, an invalid range, and for too many values.
  [[nodiscard]] Result<void> check() const;
  /// This selector with only ids and globs in `nodes`. `rows`: those of /cluster/nodes. A name that no node has stands for
  /// the nodes with that host name, if there are any.
  [[nodiscard]] NodeSelector resolved(const NodeRows& rows) const;

  /// An entry of `nodes`, or the exclusion of a tag or a label, that has no effect, entirely or in part.
  struct Unmatched {
    std::string term;                ///< as given, with its `!`
    std::string_view kind = "node";  ///< or "tag", "label"
    std::vector<std::string>
        members{};  ///< the names of a range that match nothing; empty: nothing of the term matches
  };
  [[nodiscard]] std::vector<Unmatched> unmatched(const NodeRows& rows) const;

  [[nodiscard]] bool matches(const NodeRow& node) const;
  /// The members of a row that `matches` reads.
  [[nodiscard]] static Value selectable_part(const NodeRow& node);
  [[nodiscard]] bool empty() const noexcept {
    return nodes.empty() && roles.empty() && tags.empty() && services.empty() && status.empty() &&
           labels.empty() && !among;
  }
  /// The entries of `nodes` that are ids and not globs.
  [[nodiscard]] std::vector<std::string> exact_ids() const;

  [[nodiscard]] static bool is_status(std::string_view word);
};

/// Whether `text` has wildcards or a range.
[[nodiscard]] inline bool is_pattern(std::string_view text) { return text.find_first_of("*?[") != text.npos; }

/// Whether `text` matches the glob (`*`, `?`, `[abc]`).
[[nodiscard]] bool matches_glob(const std::string& glob, const std::string& text);

}  // namespace p2p
