package runner;

import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Skips the variants of a test in which one process is both broker and controller. */
public final class SkipCombinedNodes implements ExecutionCondition {
    static final String REASON = "combined nodes";

    @Override
    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        if (context.getDisplayName().contains("Type=Raft-Combined")) {
            return ConditionEvaluationResult.disabled(REASON);
        }
        return ConditionEvaluationResult.enabled(null);
    }
}
