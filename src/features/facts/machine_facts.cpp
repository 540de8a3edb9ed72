#include "facts/machine_facts.hpp"

#include <algorithm>

#include "bridge/node_selector.hpp"

namespace p2p {

KeyPattern::KeyPattern(std::string text)
    : text_(std::move(text)), prefix_(std::min(text_.find_first_of("*?[\\"), text_.size())) {
  const std::size_t begin = std::min(text_.find_first_not_of("*?", prefix_), text_.size());
  needle_ = text_.substr(begin, text_.find_first_of("*?[\\", begin) - begin);
}

bool KeyPattern::matches(std::string_view key) const {
  if (!is_glob()) return key == text_;
  if (!key.starts_with(prefix()) || !key.substr(prefix_).contains(needle_)) return false;
  return std::string_view(text_).substr(prefix_) == "*" || matches_glob(text_, std::string(key));
}

void MachineFacts::each(const KeyPattern& pattern,
                        const std::function<void(const FactSet::Fact&)>& visit) const {
  for (const FactSetPtr& part : parts) {
    if (part == nullptr) continue;
    for (std::size_t i = part->lower_bound(pattern.prefix()); i < part->size(); ++i) {
      const FactSet::Fact fact = (*part)[i];
      if (!fact.key.starts_with(pattern.prefix())) break;
      if (fact.key.front() != stale_mark && pattern.matches(fact.key)) visit(fact);
      if (!pattern.is_glob()) break;
    }
  }
}

Value MachineFacts::value_of(std::string_view key) const {
  for (const FactSetPtr& part : parts)
    if (part != nullptr && !part->find(key).empty()) return FactSet::Fact{key, part->find(key)}.value();
  return {};
}

Value MachineFacts::stale_groups() const {
  Object groups;
  if (!is_known()) return groups;
  const FactSet& set = *parts[general];
  for (std::size_t i = set.lower_bound({&stale_mark, 1}); i < set.size() && set[i].key.front() == stale_mark;
       ++i)
    if (Value reason = set[i].value(); reason.is_string())
      groups.push_back({std::string(set[i].key.substr(1)), std::move(reason)});
  return groups;
}

const Value* stale_reason(const Value& stale_groups, std::string_view key) {
  for (const auto& [group, reason] : stale_groups.as_object())
    if (is_in_group(key, group)) return &reason;
  return nullptr;
}

}  // namespace p2p
