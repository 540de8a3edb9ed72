// Differences: what a change does, as the member `changes` of a dry run's response or of an audit record reports it.
//
//   differences.compare("hub dmz1", old_row, new_row);         // null for a row that does not exist
//   differences.add("service shop on web-1", "state", "running", "disabled");
//   differences.add_secret("receiver ops", "url", true, true);
//
// Pure. Threads: any.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

namespace p2p {

class Differences {
 public:
  /// What happens to the object as a whole.
  enum class Action : std::uint8_t { add, change, remove };
  static constexpr std::string_view masked = "(secret)";
  static constexpr std::size_t max_recorded = 100;

  /// `object` is a noun and a name: "user eve". Null stands for a member that is not set. Equal values add nothing.
  void add(std::string_view object, std::string_view member, Value before, Value after,
           Action action = Action::change);
  /// For a secret that would be set, replaced or removed. Its values never get here.
  void add_secret(std::string_view object, std::string_view member, bool was_set, bool is_set,
                  Action action = Action::change);
  /// Adds the members in which two JSON objects differ, nested ones as "job.command". Neither may hold a secret, so make them
  /// with `to_response`. Null stands for an object that does not exist.
  void compare(std::string_view object, const Value& before, const Value& after);

  [[nodiscard]] bool empty() const noexcept { return rows_.empty(); }
  /// Sets the members `dry_run` and `changes`.
  void report_in(Value& response) const;
  /// For the audit record of a change that was made. Unless there is no difference, it sets the members `change_count` and
  /// `changes`, which has the first `max_recorded`.
  void record_in(Value& params) const;

 private:
  void compare_members(std::string_view object, const std::string& prefix, const Value& before,
                       const Value& after, Action action);

  Array rows_;
};

/// Where a dry run collects its differences. Null if the change is to be made.
using Preview = std::shared_ptr<Differences>;

}  // namespace p2p
