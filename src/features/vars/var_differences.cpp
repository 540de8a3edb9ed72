#include "vars/var_differences.hpp"

namespace p2p {

void add_var_differences(Differences& differences, const VarEntry* before, const VarEntry* after,
                         bool keeps_value) {
  using Action = Differences::Action;
  if (before != nullptr && before->is_removed) before = nullptr;
  if (after != nullptr && after->is_removed) after = nullptr;
  if (before == nullptr && after == nullptr) return;
  const std::string object = "variable " + (before != nullptr ? before : after)->key();
  Action action = Action::change;
  if (before == nullptr) action = Action::add;
  if (after == nullptr) action = Action::remove;
  const auto is_secret = [](const VarEntry* entry) { return entry != nullptr && entry->is_secret; };
  const auto value = [](const VarEntry* entry) { return entry == nullptr ? Value() : Value(entry->value); };
  const auto services = [](const VarEntry* entry) {
    if (entry == nullptr || entry->services.empty()) return Value();
    return Value(Array(entry->services.begin(), entry->services.end()));
  };
  if (action == Action::change)
    differences.add(object, "selection", before->selection.text(), after->selection.text());
  if (!is_secret(before) && !is_secret(after))
    differences.add(object, "value", value(before), value(after), action);
  else if (!keeps_value)
    differences.add_secret(object, "value", before != nullptr, after != nullptr, action);
  if (action == Action::change) differences.add(object, "secret", is_secret(before), is_secret(after));
  differences.add(object, "for", services(before), services(after), action);
}

}  // namespace p2p
