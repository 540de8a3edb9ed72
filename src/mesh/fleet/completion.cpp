#include "fleet/completion.hpp"

namespace p2p {

Completion::Completion(const NodeRows& rows, std::size_t enough) : enough_(enough) {
  for (const NodeRow& row : rows) {
    if (!row.is_roaming) continue;
    roaming_.insert(row.id);
    if (row.status != "alive") out_of_touch_.insert(row.id);
  }
}

void Completion::add(std::string_view node, std::string_view outcome) {
  const bool is_silent =
      outcome == "dead" || outcome == "unreachable" || (outcome == "timeout" && out_of_touch_.contains(node));
  if (outcome == "ok")
    ++succeeded_;
  else if (is_roaming(node) && is_silent)
    away_.emplace(node);
  else
    ++failed_;
}

bool Completion::is_complete() const {
  return enough_ > 0 ? succeeded_ >= enough_ : succeeded_ > 0 && failed_ == 0;
}

void Completion::report_away_in(Value& response) const {
  if (!away_.empty()) response.set("away", Array(away_.begin(), away_.end()));
}

void Completion::report_in(Value& response) const {
  response.set("complete", is_complete());
  report_away_in(response);
}

}  // namespace p2p
