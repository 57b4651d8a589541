/* What Gemini refuses. */
#include "tools/mockllm/rules.h"

#include <ctype.h>

#define FUNCTIONS "tools.*.functionDeclarations.*"
#define THINKING "generationConfig.thinkingConfig"
#define BAD_NAME                                                                                                       \
	.says = "* GenerateContentRequest.%b: Invalid function name. Must start with a letter or an underscore. Must " \
		"be alphameric, underscores, dots, colons, or dashes, with a maximum length of 64."
#define LONE_REFERENCE                                                                                                 \
	has_more_than_reference, .says = "If `$ref` is set on a sub-schema, no other properties, except for those "    \
					 "starting as a `$`, may be set."
#define KNOWN_REFERENCES has_unknown_reference, .says = "reference to undefined schema at %p"

static bool begins_badly(const struct mock_check *check, json_ref value)
{
	struct slice name = mock_text(check->p, value);

	return name.size && !isalpha((unsigned char)name.data[0]) && name.data[0] != '_';
}

static bool has_more_than_reference(const struct mock_check *check, json_ref schema)
{
	if (mock_find(check->p, schema, "$ref") == JSON_NONE)
		return false;
	for (json_ref v = json_first(check->p, schema); v != JSON_NONE; v = json_next(check->p, v))
		if (!slice_starts_with(json_key(check->p, v), SLICE("$")))
			return true;
	return false;
}

static bool is_list(const struct mock_check *check, json_ref value)
{
	return json_type(check->p, value) == JSON_ARRAY;
}

struct schema {
	const struct json_parser *p;
	json_ref root;
};

static bool points_nowhere(void *context, json_ref reference)
{
	const struct schema *schema = context;
	struct slice pointer = mock_text(schema->p, reference);
	json_ref target = slice_equal(slice_cut(&pointer, '/'), SLICE("#")) ? schema->root : JSON_NONE;

	while (pointer.data && target != JSON_NONE)
		target = json_member(schema->p, target, slice_cut(&pointer, '/'));
	return target == JSON_NONE;
}

static bool has_unknown_reference(const struct mock_check *check, json_ref root)
{
	struct schema schema = {check->p, root};

	return mock_select(check->p, root, SLICE("**.$ref"), &(struct mock_filter){points_nowhere, &schema}) !=
	       JSON_NONE;
}

/* In a function's response, `$ref` names one of the response's media parts. */
static bool refers_to_no_part(const struct mock_check *check, json_ref value)
{
	const struct json_parser *p = check->p;

	if (mock_find(p, value, "$ref") != JSON_NONE)
		return true;
	for (json_ref v = json_first(p, value); v != JSON_NONE; v = json_next(p, v))
		if (refers_to_no_part(check, v))
			return true;
	return false;
}

static bool lacks_image_signature(const struct mock_check *check, json_ref part)
{
	return mock_find(check->p, part, "inlineData") != JSON_NONE &&
	       mock_find(check->p, part, "thoughtSignature") == JSON_NONE;
}

static bool lacks_text_signature(const struct mock_check *check, json_ref parts)
{
	json_ref first = json_first(check->p, parts);

	return mock_find(check->p, first, "text") != JSON_NONE &&
	       mock_find(check->p, first, "thoughtSignature") == JSON_NONE;
}

const struct mock_rule mock_gemini_rules[] = {
	{FUNCTIONS ".name", NAME("_.:-", 64), BAD_NAME},
	{FUNCTIONS ".name", begins_badly, BAD_NAME},
	{FUNCTIONS ".name", UNIQUE, .says = "Duplicate function declaration found: %v"},
	{"toolConfig.functionCallingConfig.allowedFunctionNames.*", AMONG(FUNCTIONS ".name"),
		.says = "allowed_function_names should be a subset of the provided function_declarations names."},
	{FUNCTIONS ".parametersJsonSchema.**", LONE_REFERENCE},
	{FUNCTIONS ".parametersJsonSchema.**.items", is_list, .says = "schema at %p must be a boolean or an object"},
	{FUNCTIONS ".parametersJsonSchema", KNOWN_REFERENCES},
	{"generationConfig.responseJsonSchema.**", LONE_REFERENCE},
	{"generationConfig.responseJsonSchema", KNOWN_REFERENCES},
	{"contents.*.parts.*.functionResponse.response", refers_to_no_part, .models = "gemini-3",
		.unless = "contents.*.parts.*.functionResponse.parts",
		.says = "The referenced name in function_response.response does not match to a display_name in the "
			"function_response.parts."},
	{"contents.*.parts.*.inlineData.mimeType.?=image/jpg|image/pjpeg|image/JPEG|image/JPG|image/PNG",
		.says = "Unsupported MIME type: %v"},
	{"contents.*.?role=model.parts.*", lacks_image_signature, .models = "gemini-3-pro-image",
		.says = "Image part is missing a thought_signature in %p."},
	{"contents.*.?role=model.parts", lacks_text_signature, .models = "gemini-3-pro-image",
		.says = "Text part is missing a thought_signature in %p."},
	{"contents.*.parts.*.thoughtSignature", NAME("+/=_-", INT32_MAX),
		.says = "Invalid value at '%b' (TYPE_BYTES), Base64 decoding failed"},
	{"generationConfig.responseModalities.*.?=IMAGE", .except = "-image",
		.says = "Model does not support the requested response modalities: image,text"},
	{"generationConfig.presencePenalty|frequencyPenalty", RANGE(0, 0), .models = "gemini-2.5|gemini-3",
		.says = "Penalty is not enabled for this model"},
	{"generationConfig.candidateCount", RANGE(1, 1), .models = "gemini-3",
		.says = "Multiple candidates is not enabled for this model"},
	{"generationConfig.?responseMimeType=application/json", .models = "gemini-2.5", .when = FUNCTIONS,
		.says = "Function calling with a response mime type: 'application/json' is unsupported"},
	{THINKING ".thinkingLevel", ONE_OF("LOW|MEDIUM|HIGH"), .models = "gemini-3.1-pro|gemini-3.8-flash",
		.says = "Thinking level %v is not supported for this model."},
	{THINKING ".thinkingBudget", .when = THINKING ".thinkingLevel",
		.says = "You can only set only one of thinking budget and thinking level."},
	{THINKING ".thinkingBudget.?=0", .models = "gemini-2.5-pro|gemini-3.1-pro",
		.says = "Budget 0 is invalid. This model only works in thinking mode."},
	{THINKING ".thinkingBudget", RANGE(128, 32768), .models = "gemini-2.5-pro",
		.unless = THINKING ".?thinkingBudget=-1",
		.says = "The thinking budget %v is invalid. Please choose a value between 128 and 32768."},
	{THINKING ".thinkingBudget", RANGE(-1, 24576), .models = "gemini-2.5-flash",
		.says = "The thinking budget %v is invalid. Please choose a value between 0 and 24576."},
	{0},
};
