package client

import (
	"context"
	"io"
	"strings"

	"hb/core"
	"hb/core/api"
)

// prepareEnvironment checks Environment. Until the upload, Spec has a stand-in for it, so that
// Explain leaves out the machines that do not get such a task.
func (j *Job) prepareEnvironment() error {
	if j.Environment == nil {
		return nil
	}
	size := len(api.EnvironmentHeader)
	for i, variable := range j.Environment {
		if strings.IndexByte(variable, '=') < 1 || strings.IndexByte(variable, 0) >= 0 {
			return core.Faultf(core.CodeBadInput, "variable %d of the environment is not K=V", i+1)
		}
		size += len(variable) + 1
	}
	if size > api.MaxEnvironment || len(j.Environment) > api.MaxVariables {
		return core.Faultf(core.CodeBadInput, "the environment is too big (%d variables of %d bytes; limits %d and %d)",
			len(j.Environment), size, api.MaxVariables, api.MaxEnvironment)
	}
	j.Spec.Environment = &api.Blob{ID: strings.Repeat("0", 64), Size: int64(size)}
	return nil
}

// uploadEnvironment sends Environment as a blob, however short it is: all users can read the log.
func (c *Client) uploadEnvironment(ctx context.Context, job *Job) (err error) {
	if job.Environment == nil {
		return nil
	}
	data := []byte(api.EnvironmentHeader)
	for _, variable := range job.Environment {
		data = append(append(data, variable...), 0)
	}
	job.Spec.Environment, err = c.UploadBlob(ctx, int64(len(data)), func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
	return err
}
