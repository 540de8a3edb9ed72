#include "jobs/saved/job_text.hpp"

#include <utility>

namespace p2p {
namespace {

/// Without the braces.
std::string members_text(const Value& object) {
  const std::string text = json::dump(object);
  return text.substr(1, text.size() - 2);
}

}  // namespace

void JobText::update(std::size_t index) {
  updated_.insert(index);
  if (!rows_.empty()) rows_[index].clear();
}

const std::string& JobText::row(std::size_t index) {
  rows_.resize(job_.nodes.size());
  if (rows_[index].empty()) rows_[index].append(json::dump(job_.nodes[index].to_saved()));
  return rows_[index];
}

std::string JobText::whole(const Value& head) {
  if (constant_.empty()) {
    Value rest = job_.to_saved(false);
    // The counts would become outdated, and no release reads them.
    std::erase_if(rest.make_object(), [state = job_.saved_state()](const Member& each) {
      return state.find(each.first) != nullptr || each.first.ends_with("_count");
    });
    constant_ = members_text(rest);
  }
  std::string text = '{' + members_text(head) + "\t," + constant_ + R"(,"nodes":[)";
  std::size_t size = text.size() + 3;
  for (std::size_t i = 0; i < job_.nodes.size(); ++i) size += row(i).size() + 1;
  text.reserve(size);
  for (std::size_t i = 0; i < job_.nodes.size(); ++i) text.append(i > 0 ? "," : "").append(rows_[i]);
  text += "]}";
  return text;
}

std::string JobText::take_change() {
  std::string rows;
  for (const std::size_t index : std::exchange(updated_, {}))
    rows.append(rows.empty() ? "[" : ",[").append(std::to_string(index)).append(",").append(row(index)) +=
        ']';
  return R"({"state":)" + json::dump(job_.saved_state()) + R"(,"nodes":[)" + rows + "]}";
}

void JobText::shrink() {
  std::string().swap(constant_);
  std::vector<std::string>().swap(rows_);
}

Value JobText::head_of(std::string_view text) {
  const std::size_t end = text.find("\t,");
  const std::string head = std::string(text.substr(0, end)) + (end == text.npos ? "" : "}");
  return json::parse(head, saved_job_limits).value_or(Value());
}

Result<void> JobText::apply(const Value& change, Value& saved) {
  const auto invalid = [] { return fail(Errc::parse_error, "its journal does not match it"); };
  if (!change["state"].is_object() || !change["nodes"].is_array() || !saved.is_object()) return invalid();
  for (const auto& [member, value] : change["state"].as_object()) saved.set(member, value);
  for (auto& [member, nodes] : saved.make_object()) {
    if (member != "nodes" || !nodes.is_array()) continue;
    for (const Value& pair : change["nodes"].as_array()) {
      const std::uint64_t index = unsigned_in(pair[0]);
      if (index >= nodes.size() || nodes.as_array()[index]["node_id"] != pair[1]["node_id"]) return invalid();
      nodes.make_array()[index] = pair[1];
    }
  }
  return {};
}

}  // namespace p2p
