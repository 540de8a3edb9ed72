#include "model/selection.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/documents/fields.hpp"
#include "model/rule_terms.hpp"

namespace p2p {
namespace {

using rule_terms::fits_glob;
using rule_terms::is_made_of;

bool is_label_term(std::string_view term) {
  const std::size_t sign = term.find('=');
  return sign != std::string_view::npos && is_made_of(term.substr(0, sign), "._/-") &&
         (term.substr(sign + 1).starts_with('-') || is_made_of(term.substr(sign + 1), "._-*?[]"));
}

bool is_excluding(const std::string& term) { return term.starts_with('!'); }

constexpr std::array selection_fields{
    field<&Selection::nodes>("nodes", "Node ids or globs, of which one must match; a leading `!` excludes")
        .items(0, Selection::max_terms)
        .null_is_absent(),
    field<&Selection::labels>("labels", "`KEY=GLOB`; all must match")
        .items(0, Selection::max_terms)
        .null_is_absent()};

}  // namespace

constinit const DocumentType Selection::document = document_type<Selection>(selection_fields);

bool SelectionView::selects(const RuleMachine& machine) const {
  bool has_names = false, is_named = false;
  for (const std::string& term : nodes) {
    if (is_excluding(term)) {
      if (fits_glob(term.substr(1), machine.id)) return false;
      continue;
    }
    has_names = true;
    is_named = is_named || fits_glob(term, machine.id);
  }
  const auto has_label = [&](const std::string& term) {
    const std::size_t sign = term.find('=');
    const auto label = machine.labels.find(term.substr(0, sign));
    return sign != std::string::npos && label != machine.labels.end() &&
           fits_glob(term.substr(sign + 1), label->second);
  };
  return (has_names ? is_named : !labels.empty()) && std::ranges::all_of(labels, has_label);
}

std::string SelectionView::text() const {
  std::string text = nodes.empty() ? "" : fmt::format("--node '{}'", fmt::join(nodes, ","));
  for (const std::string& term : labels) text += (text.empty() ? "--label " : " --label ") + term;
  return text;
}

Result<void> SelectionView::check_terms() const {
  for (const std::string& term : nodes)
    if (!is_made_of(std::string_view(term).substr(is_excluding(term) ? 1 : 0), "._-*?[]!"))
      return fail(Errc::invalid_params,
                  "--node " + term.substr(0, 64) + ": expected a node id or a glob, such as 'db-*'");
  for (const std::string& term : labels)
    if (!is_label_term(term))
      return fail(Errc::invalid_params,
                  "--label " + term.substr(0, 64) + ": expected KEY=VALUE, such as team=shop");
  if (labels.empty() && std::ranges::all_of(nodes, is_excluding))
    return fail(Errc::invalid_params,
                "the rule names no machines; add --node or --label, or --node '*' for all machines");
  return {};
}

Result<void> Selection::check() const {
  if (empty())
    return fail(Errc::invalid_params,
                "no machines are selected; add --node or --label, or --node '*' for all machines");
  if (fmt::format("{}{}", fmt::join(nodes, ","), fmt::join(labels, ",")).size() > max_bytes)
    return fail(Errc::invalid_params,
                "the rule is longer than 1024 bytes; select its machines with a glob or a label");
  return SelectionView{nodes, labels}.check_terms();
}

void Selection::sort() {
  std::ranges::sort(nodes);
  std::ranges::sort(labels);
}

}  // namespace p2p
