#include "deploy/releases/release_run.hpp"

#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array release_run_fields{
    field<&ReleaseRun::at>("at", "The time of the deployment that it belongs to"),
    field<&ReleaseRun::by>("by"),
    field<&ReleaseRun::package>("package"),
    field<&ReleaseRun::node>("node_id", "The machine that runs it"),
    field<&ReleaseRun::command>("command", "For display; its variables are not expanded"),
    field<&ReleaseRun::timeout>("timeout_ms"),
    field<&ReleaseRun::status>("status").required().one_of("preparing|running|done|failed|unknown"),
    field<&ReleaseRun::ticket>("ticket").length(0, 64).only_in_storage(),
    field<&ReleaseRun::error>("error", "Why it has failed, or why its outcome is unknown")
        .length(0, ReleaseRun::max_line),
    field<&ReleaseRun::output>("output", "Its last lines, with secrets masked")
        .length(0, ReleaseRun::max_output),
    field<&ReleaseRun::lines>("lines", "The number of lines in its whole output"),
    field<&ReleaseRun::has_cut_lines>("cut_lines", "Whether some line was shortened for `output`"),
    field<&ReleaseRun::log>("log", "The file on that machine with the whole output, once it has ended")
        .length(0, 4096)};
constinit const DocumentType ReleaseRun::document = document_type<ReleaseRun>(release_run_fields);

}  // namespace p2p
