/* The software bill of materials of this program, as CycloneDX JSON. components.py writes it during the build. */
#ifndef TOOLS_TOLLGATE_COMMANDS_SBOM_H
#define TOOLS_TOLLGATE_COMMANDS_SBOM_H

extern const char sbom_json[];

#endif
