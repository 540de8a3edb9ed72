#include "model/problems/problem.hpp"

#include <algorithm>
#include <ranges>

#include "model/documents/fields.hpp"
#include "model/problems/problem_table.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::array<std::string_view, 8> problem_cause_names{"",
                                                              "missing_machines",
                                                              "missing_coordinators",
                                                              "missing_majority",
                                                              "missing_hub",
                                                              "missing_holders",
                                                              "all_holders_missing",
                                                              "partial_upgrade"};

/// Unlike fmt, it does not throw for a missing argument, whose placeholder stays visible.
std::string with_problem_arguments(std::string_view pattern, std::span<const std::string_view> arguments) {
  std::string text;
  for (auto at = pattern.find('{'); at != std::string_view::npos; at = pattern.find('{')) {
    const auto index = static_cast<std::size_t>(pattern[at + 1] - '0');
    text += pattern.substr(0, at);
    text += index < arguments.size() ? arguments[index] : pattern.substr(at, 3);
    pattern.remove_prefix(at + 3);
  }
  return text.append(pattern);
}

}  // namespace

template <>
struct MemberCodec<ProblemCause> {
  /// A cause of a later release excuses nothing, so its problem is sent.
  static Result<ProblemCause> read(const Value& given) {
    for (std::size_t i = 0; i < problem_cause_names.size(); ++i)
      if (given == Value(problem_cause_names[i])) return static_cast<ProblemCause>(i);
    return ProblemCause::none;
  }
  static Value write(ProblemCause cause) {
    return cause == ProblemCause::none ? Value() : Value(problem_cause_name(cause));
  }
  static constexpr const char* schema = R"({"type": ["string", "null"]})";
};

constexpr std::array problem_scope_fields{
    field<&ProblemScope::machine>("machine", "False if coordinators report it for the whole cluster"),
    field<&ProblemScope::service>("service").omit_empty(),
    field<&ProblemScope::runbook>("runbook").omit_empty(),
    field<&ProblemScope::receiver>("receiver").omit_empty(), field<&ProblemScope::hub>("hub").omit_empty()};
constinit const DocumentType ProblemScope::document = document_type<ProblemScope>(
    problem_scope_fields, {.response_name = "ProblemScope", .description = "What a problem concerns"});

constexpr std::array problem_identity_fields{
    field<&ProblemIdentity::kind>("kind", "A group of codes, such as `service`, `disk` or `coordinators`"),
    field<&ProblemIdentity::code>("code", "Listed in docs/reference/problems.md. Later releases add codes."),
    field<&ProblemIdentity::subject>("subject", "Distinguishes problems of one kind, service and node")
        .omit_empty(),
    field<&ProblemIdentity::scope>("scope"),
    field<&ProblemIdentity::caused_by>("caused_by", "What it can follow from, such as `missing_hub`")};
constinit const DocumentType ProblemIdentity::document =
    document_type<ProblemIdentity>(problem_identity_fields);

std::string_view problem_cause_name(ProblemCause cause) {
  return problem_cause_names.at(static_cast<std::size_t>(cause));
}

bool ProblemIdentity::is(ProblemCode wanted) const { return code == problem_type(wanted).name; }

FeatureProblem make_problem(ProblemCode code, ProblemArguments arguments) {
  return make_problem(problem_type(code).kind, code, arguments);
}

FeatureProblem make_problem(std::string_view kind, ProblemCode code, ProblemArguments arguments) {
  const ProblemType& type = problem_type(code);
  ProblemIdentity id{
      .kind = std::string(kind),
      .code = type.name,
      .subject = problem_subject(text_of_reason(with_problem_arguments(type.subject, arguments))),
      .scope = {.machine = !type.is_of_cluster},
      .caused_by = type.caused_by};
  if (type.names != nullptr && arguments.size() > 0) id.scope.*type.names = *arguments.begin();
  return {std::move(id), with_problem_arguments(type.text, arguments), type.is_warning};
}

void append_problems(std::vector<FeatureProblem>& all, std::vector<FeatureProblem> more) {
  for (FeatureProblem& problem : more) all.push_back(std::move(problem));
}

std::string problem_subject(std::string text) {
  for (const char* end : {": ", "; ", ", ", " ("}) text.resize(std::min(text.size(), text.find(end)));
  std::string subject;
  for (const auto part : std::views::split(text, ' '))
    if (const std::string word(part.begin(), part.end()); word.find_first_not_of("0123456789.%") != word.npos)
      subject += (subject.empty() ? "" : " ") + word;
  return subject;
}

}  // namespace p2p
