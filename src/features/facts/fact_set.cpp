#include "facts/fact_set.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"
#include "base/text/utf8.hpp"

namespace p2p {
namespace {

constexpr std::size_t fact_digest_bytes = 16;

bool is_control_character(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; }

/// Nearly all values are such strings, and need no parser.
bool is_plain_string(std::string_view json) {
  if (json.size() < 2 || json.front() != '"' || json.back() != '"') return false;
  for (const char c : json.substr(1, json.size() - 2))
    if (c == '"' || c == '\\' || is_control_character(c)) return false;
  return true;
}

bool is_fact_scalar(const Value& value) {
  return !value.is_null() && !value.is_array() && !value.is_object();
}

bool is_fact_value(std::string_view json) {
  if (is_plain_string(json)) return true;
  const Result<Value> value = json::parse(json);
  return value && (value->is_array() ? std::ranges::all_of(value->as_array(), &is_fact_scalar)
                                     : is_fact_scalar(*value));
}

FactSet::Fact split_fact(std::string_view line) {
  const std::size_t tab = line.find('\t');
  return {line.substr(0, tab), tab == line.npos ? std::string_view() : line.substr(tab + 1)};
}

Result<void> check_fact(const FactSet::Fact& fact, std::string_view previous_key) {
  const auto refuse = [&](Errc code, const std::string& why) {
    return fail(code, "fact " + fact_key_part(fact.key.substr(0, 64)) + ": " + why);
  };
  if (fact.key.size() > FactSet::max_key)
    return refuse(Errc::too_large, "the key is longer than " + std::to_string(FactSet::max_key) + " bytes");
  if (fact.json.size() > FactSet::max_value)
    return refuse(Errc::too_large,
                  "the value is longer than " + std::to_string(FactSet::max_value) + " bytes");
  if (fact.key <= previous_key || std::ranges::any_of(fact.key, &is_control_character))
    return refuse(Errc::invalid_params,
                  "the key is empty, has a control character, is repeated, or is not in sorted order; if it "
                  "comes from a file in facts.dir, rename it there");
  if (!is_fact_value(fact.json)) return refuse(Errc::invalid_params, "the value is invalid");
  return {};
}

std::string fact_line(const FactSet::Fact& fact) {
  return std::string(fact.key).append(1, '\t').append(fact.json);
}

}  // namespace

Value FactSet::Fact::value() const {
  return is_plain_string(json) ? Value(json.substr(1, json.size() - 2)) : json::parse(json).value_or(Value());
}

Result<FactSetPtr> FactSet::make(const FactMap& facts) {
  std::string text;
  for (const auto& [key, value] : facts) {
    text.append(fact_key_part(key)).append(1, '\t');
    json::write(value, text);
    text += '\n';
  }
  return parse(std::move(text));
}

Result<FactSetPtr> FactSet::parse(std::string text) {
  if (text.size() > max_bytes)
    return fail(Errc::too_large, "the facts take more than " + std::to_string(max_bytes) + " bytes");
  if (!is_utf8(text) || (!text.empty() && text.back() != '\n'))
    return fail(Errc::invalid_params,
                "the list of facts is not valid UTF-8 text, or its last line is cut off");
  auto set = std::make_shared<FactSet>();
  std::string_view previous_key;
  for (std::size_t start = 0, end = 0; start < text.size(); start = end + 1) {
    end = text.find('\n', start);
    const Fact fact = split_fact(std::string_view(text).substr(start, end - start));
    if (auto valid = check_fact(fact, std::exchange(previous_key, fact.key)); !valid)
      return fail(std::move(valid.error()));
    set->starts_.push_back(static_cast<std::uint32_t>(start));
  }
  if (!text.empty()) set->digest_ = hex(as_text(sha256(text)).substr(0, fact_digest_bytes));
  set->text_ = std::move(text);
  set->text_.shrink_to_fit();
  set->starts_.shrink_to_fit();
  return set;
}

FactSet::Fact FactSet::operator[](std::size_t index) const {
  const std::size_t end = index + 1 < starts_.size() ? starts_[index + 1] : text_.size();
  return split_fact({text_.data() + starts_[index], end - starts_[index] - 1});
}

std::size_t FactSet::lower_bound(std::string_view key) const {
  const auto key_at = [this](std::uint32_t start) {
    return split_fact(std::string_view(text_).substr(start)).key;
  };
  return static_cast<std::size_t>(std::ranges::lower_bound(starts_, key, {}, key_at) - starts_.begin());
}

std::string_view FactSet::find(std::string_view key) const {
  const std::size_t at = lower_bound(key);
  return at < size() && (*this)[at].key == key ? (*this)[at].json : std::string_view();
}

std::vector<std::string> FactSet::changes_to(const FactSet& next) const {
  std::vector<std::string> changes;
  if (digest_ == next.digest_) return changes;
  for (std::size_t i = 0; i < size(); ++i)
    if (next.find((*this)[i].key).empty()) changes.emplace_back((*this)[i].key);
  for (std::size_t i = 0; i < next.size(); ++i)
    if (find(next[i].key) != next[i].json) changes.push_back(fact_line(next[i]));
  return changes;
}

Result<FactSetPtr> FactSet::changed_by(std::span<const std::string_view> changes) const {
  std::map<std::string_view, std::string_view> facts;
  for (std::size_t i = 0; i < size(); ++i) facts.emplace_hint(facts.end(), (*this)[i].key, (*this)[i].json);
  for (const std::string_view line : changes) {
    const Fact fact = split_fact(line);
    facts[fact.key] = fact.json;
  }
  std::string text;
  for (const auto& [key, json] : facts)
    if (!json.empty()) text.append(key).append(1, '\t').append(json).append(1, '\n');
  return parse(std::move(text));
}

std::string fact_key_part(std::string_view name) {
  std::string part;
  while (!name.empty()) {
    const std::size_t length = is_control_character(name.front()) ? 0 : utf8_length(name);
    part += length == 0 ? "_" : name.substr(0, length);
    name.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return part;
}

}  // namespace p2p
