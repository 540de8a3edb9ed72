#include "control/superseded_report.hpp"

#include "base/threads/pool_job.hpp"
#include "state/superseded.hpp"

namespace p2p {

void SupersededReport::tick() {
  if (node_.leadership.signer().ca == nullptr || std::exchange(is_reading_, true)) return;
  const auto read = [&state = node_.state, known = texts_] {
    const auto files = state.names_in(superseded_folder);
    if (!files) return known;
    Texts texts;
    for (const std::string& file : *files)
      texts[file] = known.contains(file) ? known.at(file) : describe_superseded(state, file);
    return texts;
  };
  run_on_pool(node_.loop, alive_, read, [this](Texts texts) {
    for (const auto& [file, text] : texts)
      if (!texts_.contains(file)) node_.log.warn("Cluster", "{}", text);
    texts_ = std::move(texts);
    is_reading_ = false;
  });
}

std::vector<FeatureProblem> SupersededReport::problems() const {
  std::vector<FeatureProblem> all;
  all.reserve(texts_.size());
  for (const auto& [file, text] : texts_)
    all.push_back(make_problem(ProblemCode::changes_superseded, {text}));
  return all;
}

}  // namespace p2p
