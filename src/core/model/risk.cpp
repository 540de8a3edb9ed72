#include "model/risk.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 4> risk_kind_names{"outage", "cluster", "data", "removal"};
/// A message describes this many risks. Its detail has all.
constexpr std::size_t max_described_risks = 5;

std::optional<Risk::Kind> risk_kind_of(std::string_view name) {
  const auto* const found = std::ranges::find(risk_kind_names, name);
  if (found == risk_kind_names.end()) return std::nullopt;
  return static_cast<Risk::Kind>(found - risk_kind_names.begin());
}

std::string risk_name(Risk::Kind kind, std::string_view subject) {
  const std::string_view name = risk_kind_names.at(static_cast<std::size_t>(kind));
  return subject.empty() ? std::string(name) : fmt::format("{}:{}", name, subject);
}

Result<Risk> parse_risk_name(std::string_view name) {
  const std::size_t colon = name.find(':');
  const std::optional<Risk::Kind> kind = risk_kind_of(name.substr(0, colon));
  if (!kind)
    return fail(
        Errc::invalid_params,
        fmt::format("accept: \"{}\" is not a risk; expected {}, optionally with a subject, as in outage:db",
                    name.substr(0, 64), fmt::join(risk_kind_names, ", ")));
  if (colon == std::string_view::npos) return Risk{.kind = *kind};
  // An empty shell variable in `outage:$SERVICE` must not accept the risk for all services.
  const std::string_view subject = name.substr(colon + 1);
  if (subject.empty() || subject.size() > Acceptance::max_subject_size)
    return fail(Errc::invalid_params,
                fmt::format("accept: expected a subject of 1 to {} characters after \"{}:\"",
                            Acceptance::max_subject_size, name.substr(0, colon)));
  return Risk{.kind = *kind, .subject = std::string(subject)};
}

}  // namespace

std::string Risk::name() const { return risk_name(kind, subject); }

Result<Acceptance> Acceptance::parse(std::span<const std::string> words) {
  Acceptance accepted;
  for (const std::string& word : words)
    for (const auto name : std::views::split(word, ',')) {
      const Result<Risk> risk = parse_risk_name(std::string_view(name));
      if (!risk) return fail(risk.error());
      accepted.add(risk->kind, risk->subject);
      if (accepted.names_.size() > max_names)
        return fail(
            Errc::invalid_params,
            fmt::format("accept: more than {} risks; accept their kind without a subject", max_names));
    }
  return accepted;
}

Result<Acceptance> Acceptance::read(const Value& given) {
  if (given.is_null()) return Acceptance();
  std::vector<std::string> words;
  for (const Value& word : given.is_array() ? std::span(given.as_array()) : std::span(&given, 1)) {
    if (!word.is_string())
      return fail(Errc::invalid_params, R"(accept: expected a list of risks, such as ["outage:db"])");
    words.push_back(word.as_string());
  }
  return parse(words);
}

void Acceptance::add(Risk::Kind kind, std::string_view subject) { names_.insert(risk_name(kind, subject)); }

void Acceptance::add(const Acceptance& more) { names_.insert(more.names_.begin(), more.names_.end()); }

bool Acceptance::covers(Risk::Kind kind, std::string_view subject) const {
  return names_.contains(risk_name(kind, {})) || names_.contains(risk_name(kind, subject));
}

Result<void> Acceptance::check(const Risks& risks) const {
  Array rows;
  Acceptance missing;
  std::vector<std::string_view> texts;
  for (const Risk& risk : risks) {
    if (covers(risk.kind, risk.subject)) continue;
    rows.push_back(MemberCodec<Risk>::write(risk));
    missing.add(risk.kind, risk.subject);
    if (std::ranges::count(texts, std::string_view(risk.text)) == 0) texts.push_back(risk.text);
  }
  if (rows.empty()) return {};
  std::string message = fmt::to_string(fmt::join(std::views::take(texts, max_described_risks), "; "));
  if (texts.size() > max_described_risks)
    message += fmt::format("; and {} more", texts.size() - max_described_risks);
  return fail(Errc::conflict, fmt::format("{}; repeat with --accept {}", message, missing.text()),
              Value{{"reason", "risk"}, {"risks", std::move(rows)}});
}

Value Acceptance::to_value() const { return Array(names_.begin(), names_.end()); }

std::string Acceptance::text() const { return fmt::to_string(fmt::join(names_, ",")); }

Risks refused_risks(const Error& error) {
  Risks risks;
  const Value& rows = error.detail()["risks"];
  if (error.code() != Errc::conflict || !rows.is_array()) return risks;
  for (const Value& row : rows.as_array())
    if (Result<Risk> risk = MemberCodec<Risk>::read(row)) risks.push_back(*std::move(risk));
  return risks;
}

Result<Risk> MemberCodec<Risk>::read(const Value& given) {
  Result<Risk> risk = parse_risk_name(string_or_empty(given["accept"]));
  if (risk) risk->text = string_or_empty(given["text"]);
  return risk;
}

Value MemberCodec<Risk>::write(const Risk& risk) {
  return Value{{"kind", risk_name(risk.kind, {})},
               {"subject", risk.subject},
               {"text", risk.text},
               {"accept", risk.name()}};
}

}  // namespace p2p
