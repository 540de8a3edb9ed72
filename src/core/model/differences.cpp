#include "model/differences.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace p2p {
namespace {

Value difference_row(std::string_view object, Differences::Action action, Value member, Value before,
                     Value after) {
  constexpr std::array action_names{"add", "change", "remove"};
  return {{"object", object},
          {"action", action_names.at(static_cast<std::size_t>(action))},
          {"member", std::move(member)},
          {"old", std::move(before)},
          {"new", std::move(after)}};
}

bool is_object_or_absent(const Value& value) { return value.is_object() || value.is_null(); }

}  // namespace

void Differences::add(std::string_view object, std::string_view member, Value before, Value after,
                      Action action) {
  if (before != after)
    rows_.push_back(difference_row(object, action, member, std::move(before), std::move(after)));
}

void Differences::add_secret(std::string_view object, std::string_view member, bool was_set, bool is_set,
                             Action action) {
  if (!was_set && !is_set) return;
  const auto shown = [](bool exists) { return exists ? Value(masked) : Value(); };
  rows_.push_back(difference_row(object, action, member, shown(was_set), shown(is_set)));
  rows_.back().set("secret", true);
}

void Differences::compare(std::string_view object, const Value& before, const Value& after) {
  if (before.is_null() && after.is_null()) return;
  Action action = Action::change;
  if (before.is_null()) action = Action::add;
  if (after.is_null()) action = Action::remove;
  const std::size_t known = rows_.size();
  compare_members(object, "", before, after, action);
  if (rows_.size() == known && action != Action::change)
    rows_.push_back(difference_row(object, action, Value(), Value(), Value()));
}

void Differences::compare_members(std::string_view object, const std::string& prefix, const Value& before,
                                  const Value& after, Action action) {
  const auto compare_one = [&](const std::string& name) {
    const Value &old_value = before[name], &new_value = after[name];
    if (is_object_or_absent(old_value) && is_object_or_absent(new_value))
      return compare_members(object, prefix + name + '.', old_value, new_value, action);
    add(object, prefix + name, old_value, new_value, action);
  };
  if (before.is_object())
    for (const auto& [name, value] : before.as_object()) compare_one(name);
  if (after.is_object())
    for (const auto& [name, value] : after.as_object())
      if (before.find(name) == nullptr) compare_one(name);
}

void Differences::report_in(Value& response) const { response.set("dry_run", true).set("changes", rows_); }

void Differences::record_in(Value& params) const {
  if (rows_.empty()) return;
  const auto kept = static_cast<std::ptrdiff_t>(std::min(rows_.size(), max_recorded));
  params.set("changes", Array(rows_.begin(), rows_.begin() + kept)).set("change_count", rows_.size());
}

}  // namespace p2p
