#include "feature/job_spec.hpp"

#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array reboot_job_fields{
    field<&RebootJob::check>("check", "A command line that must succeed after the boot").omit_empty(),
    field<&RebootJob::if_needed>("if_needed", "Only machines that need it are rebooted").omit_empty()};
constinit const DocumentType RebootJob::document = document_type<RebootJob>(reboot_job_fields, {});

constexpr std::array unit_job_fields{field<&UnitJob::name>("name"), field<&UnitJob::action>("action")};
constinit const DocumentType UnitJob::document = document_type<UnitJob>(unit_job_fields, {});

// The other members are saved in the job's command line.
constexpr std::array upgrade_job_fields{
    field<&UpgradeJob::action>("action", "`install`, `rollback`, `finish` or `check`"),
    field<&UpgradeJob::packages>("packages", "Their SHA-256 hashes")};
constinit const DocumentType UpgradeJob::document = document_type<UpgradeJob>(upgrade_job_fields, {});

constexpr std::array patch_job_fields{
    field<&PatchJob::security>("security", "Only security updates are installed"),
    field<&PatchJob::reboot>("reboot", "Machines that then need it are rebooted"),
    field<&PatchJob::preview>("preview", "Nothing is changed"),
    field<&PatchJob::reboot_timeout>("reboot_timeout_ms", "The time limit of the reboot and the check"),
    field<&PatchJob::check>("check", "A command line that must succeed afterwards").omit_empty()};
constinit const DocumentType PatchJob::document = document_type<PatchJob>(patch_job_fields, {});

}  // namespace p2p
